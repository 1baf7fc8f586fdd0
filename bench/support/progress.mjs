/** Shows on one line of the terminal what is being measured. */
export function note(text) {
  if (process.stderr.isTTY) process.stderr.write(`\r\u001b[2K${text}`);
}
