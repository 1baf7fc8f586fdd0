import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import { withCommand } from '../../support/command.js';
import { fixture } from '../../support/pools.js';
import { itOnPosix } from '../../support/posix.js';
import { start, temporaryFolder } from '../../support/programs.js';

const bash = (script: string, file: string, folder = temporaryFolder()) =>
  start('bash', ['-c', script, fileURLToPath(fixture(file))], folder, withCommand()).ended;

itOnPosix.each([
  ['node "$0"', 'long-lines.mjs'],
  ['node "$0" replaced', 'long-lines.mjs'],
  ['seq 4 | rearguard run "$0" -j2', 'long-lines.worker.mjs'],
])('long lines of worker processes reach a slow pipe whole: %s', async (command, file) => {
  const { stdout } = await bash(`${command} 2>&1 | while read -r line; do echo "$line"; done`, `environment/${file}`);
  const lines = stdout.split('\n').filter((line) => line.includes('x'));
  expect(new Set(lines.map((line) => line.length))).toEqual(new Set([100_002]));
  expect(lines.length).toBeGreaterThanOrEqual(12);
});

itOnPosix('a pool outlives the reader of what its worker processes log', async () => {
  const { code } = await bash('set -o pipefail; node "$0" 2>&1 | true', 'environment/long-lines.mjs');
  expect(code).toBe(0);
});

itOnPosix('each Ctrl-Z stops the subprocesses of workers until the command continues', async () => {
  const folder = temporaryFolder();
  writeFileSync(join(folder, 'tasks'), 'echo $$ > pid; read line < gate\n');
  const script = `
    reaches() { until ps -o stat= -p $1 | grep -q "$2"; do sleep 0.02; done; }
    suspend_once() { kill -TSTP -$job; reaches $job T; reaches $pid T; kill -CONT -$job; reaches $pid '[SI]'; }
    mkfifo gate
    set -m; rearguard run "$0" tasks --lines -j1 & job=$!; set +m
    until [ -s pid ]; do sleep 0.02; done; pid=$(cat pid)
    suspend_once; suspend_once
    echo > gate; wait`;
  expect((await bash(script, 'processes/starts-shell.worker.mjs', folder)).stdout).toBe('done\n');
});
