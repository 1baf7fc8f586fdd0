export { solve as default } from '../solvers.mjs';
