/** Waits until every promise that can settle by itself has settled. */
export const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
