import { workerData } from 'node:worker_threads';
import Piscina, { isWorkerThread } from 'piscina';
import Tinypool, { workerId } from 'tinypool';

// The worker file of Docusaurus reads the last two in this way while it loads.
const marks = {
  piscina: [Piscina.isWorkerThread, isWorkerThread],
  tinypool: [Tinypool.isWorkerThread, workerId],
  workerId: process.__tinypool_state__?.workerId,
  params: workerData?.[1]?.params,
};

export default () => marks;
