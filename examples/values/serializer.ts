import { createPool, registerSerializer } from 'rearguard';

registerSerializer({
  serialize: (value, next) => next(value),
  deserialize: (message, next) => (Object(message).href ? new URL(Object(message).href) : next(message)),
});

const pool = createPool(new URL('./serializer.worker.js', import.meta.url), { size: 1 });
console.log((await pool.run('/about')) instanceof URL);
await pool.close();
