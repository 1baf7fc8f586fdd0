/** A global setup. Tests compare the output of programs, so only the reporter may be forced to use colours. */
export default function setup(): void {
  delete process.env.FORCE_COLOR;
}
