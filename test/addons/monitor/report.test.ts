import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { NEVER } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { report } from '../../../src/addons/report/report.js';
import { trace } from '../../../src/addons/report/trace.js';
import { temporaryFolder } from '../../support/programs.js';

describe.each([
  ['report', report],
  ['trace', trace],
])('%s', (_, write) => {
  it('does not affect the pool if the file cannot be written', () => {
    const observe = vi.fn();
    const pool = { status$: NEVER, observe };
    expect(() => write(pool, join(temporaryFolder(), 'missing', 'run'))).toThrow('file cannot be written: ENOENT');
    expect(observe).not.toHaveBeenCalled();
  });

  it('does not touch the file if there is no pool', () => {
    const file = join(temporaryFolder(), 'run');
    expect(() => write({ status$: NEVER }, file)).toThrow('pool must be the return value of createPool or workerPool');
    expect(existsSync(file)).toBe(false);
  });
});
