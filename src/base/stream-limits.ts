export const DEFAULT_QUEUE_CAPACITY = 1024;

/** How many bytes of waiting tasks and of waiting results a stream may hold, whatever its `queueCapacity`. */
export const MAX_BYTES: { readonly tasks: number; readonly results: number } = {
  tasks: 64 * 2 ** 20,
  results: 64 * 2 ** 20,
};
