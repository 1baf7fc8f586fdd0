import { exposeSolver } from 'rearguard/worker';

interface Order {
  id: number;
  items: number;
}

export default exposeSolver((order: Order) => {
  throw new RangeError(`order ${order.id} has no price`);
});
