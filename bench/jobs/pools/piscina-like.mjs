import { windowed } from '../../speed/contestants/windowed.mjs';

/** Opens Piscina or its fork Tinypool, which have the same API. */
export const piscinaLike =
  (Pool) =>
  (size, { width, perWorker }) => {
    const pool = new Pool({
      filename: new URL('../workers/function.mjs', import.meta.url).href,
      minThreads: size,
      maxThreads: size,
      concurrentTasksPerWorker: perWorker,
    });
    return { stream: windowed((task) => pool.run(task), width), close: () => pool.destroy() };
  };
