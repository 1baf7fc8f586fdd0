const LISTENERS = new Set<() => void>();

const exit = (): void => {
  for (const listener of LISTENERS) listener();
};

/** Calls `listener` if this process exits before what this returns was called. All of them need one listener of the process. */
export function atExit(listener: () => void): () => void {
  if (LISTENERS.size === 0) process.on('exit', exit);
  LISTENERS.add(listener);
  return () => {
    if (LISTENERS.delete(listener) && LISTENERS.size === 0) process.off('exit', exit);
  };
}
