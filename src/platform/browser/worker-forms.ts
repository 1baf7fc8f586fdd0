/** The form of the `worker` option that bundlers recognize. */
export const FACTORY_FORM = "() => new Worker(new URL('./solve.worker.js', import.meta.url), { type: 'module' })";

/** What the `worker` option accepts, for error messages. A URL is not suggested, because it needs the plugin. */
export const WORKER_FORMS: string = `a factory such as ${FACTORY_FORM}`;

/** The correct form to suggest if a string was given. */
export const suggestForString = (_given: string): string => WORKER_FORMS;
