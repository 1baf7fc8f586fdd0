import solve from './echo.worker.mjs';

export default async (job) => solve(job.data.task);
