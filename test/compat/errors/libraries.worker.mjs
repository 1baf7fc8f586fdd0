// Solvers that fail with the errors of real libraries.
import axios from 'axios';
import got from 'got';
import createError from 'http-errors';
import { z } from 'zod';

const headersOf = ({ password }) => ({ authorization: password });

const SOLVERS = {
  zod: (task) => z.object({ amount: z.number() }).parse(task),
  'http-errors': () => Promise.reject(createError(503, { headers: { 'retry-after': '7' } })),
  got: (task) => got.post(task.url, { json: task, headers: headersOf(task), responseType: 'json' }),
  axios: (task) => axios.post(task.url, task, { headers: headersOf(task), proxy: false }),
};

export default (task) => SOLVERS[task.library](task);
