/** The form of the `worker` option that bundlers recognize. */
export const FACTORY_FORM = "() => new Worker(new URL('./solve.worker.js', import.meta.url), { type: 'module' })";

export const SCRIPT_FORM = "import { exposeSolver } from 'rearguard/worker'; export default exposeSolver((task) => …)";
