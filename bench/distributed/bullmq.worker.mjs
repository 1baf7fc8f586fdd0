import solve from './sleep.worker.mjs';

export default async (job) => solve(job.data.ms);
