// Marks the tests that need POSIX: signals, process groups, a shell, devices, symbolic links or deleting an open file.
import { describe, it } from 'vitest';

export const IS_POSIX: boolean = process.platform !== 'win32';

/** A test that Windows skips. */
export const itOnPosix = it.runIf(IS_POSIX);

/** A group of tests that Windows skips. */
export const describeOnPosix = describe.runIf(IS_POSIX);
