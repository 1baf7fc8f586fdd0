// The library sets the exit code, and behaves differently while there is one. Every test starts without it.
import { beforeEach } from 'vitest';

beforeEach(() => {
  process.exitCode = undefined;
});
