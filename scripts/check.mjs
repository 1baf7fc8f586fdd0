// Runs the checks other than tests. Prints one line per step, and the output of a step only if it fails.
//   npm run check                    all steps
//   npm run check -- --without docs  all but some (comma-separated)
//   npm run check -- --only lint,arch
import { spawn } from 'node:child_process';

// Steps that are quick and likely to fail come first. The steps after build need dist.
const STEPS = {
  lint: 'biome check --error-on-warnings .',
  build: 'npm run -s build',
  typecheck: 'tsc -p . && tsc -p test && tsc -p examples --noEmit',
  arch: 'npm run -s arch',
  unused: 'knip --config scripts/knip.json',
  size: 'npm run -s size',
  api: 'npm run -s api',
  docs: 'npm run -s docs',
};

function named(flag) {
  const at = process.argv.indexOf(flag);
  if (at < 0) return undefined;
  const names = (process.argv[at + 1] ?? '').split(',');
  const unknown = names.filter((name) => !(name in STEPS));
  if (unknown.length > 0) {
    console.error(`${flag} ${unknown.join(',')}: steps are ${Object.keys(STEPS).join(', ')}`);
    process.exit(2);
  }
  return names;
}

const only = named('--only');
const without = named('--without') ?? [];
const steps = Object.keys(STEPS).filter((name) => (only?.includes(name) ?? true) && !without.includes(name));

function run(command) {
  return new Promise((resolve) => {
    const stdio = ['ignore', 'pipe', 'pipe'];
    const child = spawn(command, { stdio, shell: true });
    let output = '';
    const listen = (stream) => stream.setEncoding('utf8').on('data', (text) => (output += text));
    listen(child.stdout);
    listen(child.stderr);
    child.on('error', (error) => (output += error.stack));
    child.on('close', (code) => resolve({ good: code === 0, said: output.trim() }));
  });
}

const failed = [];
for (const name of steps) {
  const begun = performance.now();
  const { good, said } = await run(STEPS[name]);
  console.log(`${good ? 'good' : 'FAIL'}  ${name} (${((performance.now() - begun) / 1000).toFixed(1)} s)`);
  if (good) continue;
  failed.push(name);
  console.log(`${said}\n`);
}

if (failed.length === 0) console.log('good');
else {
  console.log(`failed: ${failed.join(', ')}`);
  process.exitCode = 1;
}
