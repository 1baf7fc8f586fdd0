/** A name such as a file or a row of a database has. */
export const idOf = (n) => `photos/2026/${n}.jpg`;
