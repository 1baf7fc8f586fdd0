import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { exposeSolver } from 'rearguard/worker';

export default exposeSolver(({ input, output, name }: { input: string; output: string; name: string }) => {
  const target = join(output, `${name}.gz`);
  mkdirSync(output, { recursive: true });
  // A kill during the write leaves no half of a file under the final name.
  writeFileSync(`${target}.part`, gzipSync(readFileSync(join(input, name))));
  renameSync(`${target}.part`, target);
  return name;
});
