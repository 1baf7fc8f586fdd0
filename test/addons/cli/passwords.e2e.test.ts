import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { runCommand } from '../../support/command.js';
import { fixture } from '../../support/pools.js';
import { describeOnPosix } from '../../support/posix.js';
import { temporaryFolder } from '../../support/programs.js';

const worker = fileURLToPath(fixture('cli/returns-task.worker.mjs'));
/** Messages change this password: they escape it, resolve it as a path, split it at `=` or cut it short. */
const LOGIN = `admin:hunter2 "a'\\//=@${'hunter2'.repeat(10)}@host`;

const stderrOf = async (args: readonly string[], folder = temporaryFolder()): Promise<string> =>
  (await runCommand(args, '1\n', folder)).stderr;

describe('a password in an argument', () => {
  it.each([
    ['LOGIN', 'unknown command admin:@host\n'],
    ['LOGIN.js', 'did you mean rearguard run admin:@host.js?'],
    ['--nats=nats://LOGIN queue', 'unknown command --nats=nats://host\n'],
    ['run --LOGIN', 'unknown option --admin:@host\n'],
    ['run LOGIN', 'admin:@host\n'],
    ['run WORKER LOGIN', 'cannot read admin:@host: E'],
    ['run WORKER --size=LOGIN', 'got "admin:@host"'],
    ['run WORKER --size=u:hunter2@host', 'got "u:@host"'],
    ['run WORKER --size=https://LOGIN', 'got "https:@host"'],
    ['run WORKER --size=C:\\LOGIN', 'got "C:\\\\admin:@host"'],
    ['run WORKER --key a:x@host --size a:x@hunter2@host', 'got "a:@host"'],
    ['run WORKER --size 1 --solver LOGIN', 'got "admin:…'],
    ['run WORKER --journal LOGIN', 'the journal admin:@host cannot be'],
    ['journal LOGIN', 'the journal admin:@host cannot be read'],
    ['queue LOGIN', 'got "admin:@host"'],
    ['queue status jobs --nats ssl://LOGIN', 'of the form nats://[USER:PASSWORD@ or TOKEN@]HOST[:PORT], but'],
    ['queue status jobs --creds LOGIN', "open 'admin:@host'"],
  ])('is not printed by `rearguard %s`', async (line, expected) => {
    const stderr = await stderrOf(
      line.split(' ').map((word) => word.replace('LOGIN', LOGIN).replace('WORKER', worker)),
    );
    expect(stderr).toContain(expected);
    expect(stderr).not.toContain('hunter2');
  });

  it.each(['C:\\users\\ada@example.com', 'ada@example.com'])('is not suspected in %s', async (path) => {
    expect(await stderrOf(['run', worker, path])).toContain(`cannot read ${path}: E`);
  });
});

describeOnPosix('a password in the name of a file', () => {
  const name = 'admin:hunter2 #é@host';

  it('is left out of the report of an invalid line, but not out of results or dead letters', async () => {
    const folder = temporaryFolder();
    writeFileSync(join(folder, name), `"${name}"\n{\n`);
    const { stdout, stderr } = await runCommand(['run', worker, name, '-j', '1', '--dead', 'dead'], '', folder);
    expect(stderr).toMatch(/^rearguard run: admin:@host:2: SyntaxError/);
    expect(stdout).toBe(`"${name}"\n`);
    expect(JSON.parse(readFileSync(join(folder, 'dead'), 'utf8'))).toMatchObject({ at: `${name}:2` });
  });

  it('is left out of the URL of a worker that does not load', async () => {
    const folder = temporaryFolder();
    writeFileSync(join(folder, `${name}.mjs`), 'export default (');
    const stderr = await stderrOf(['run', `${name}.mjs`, '-j', '1'], folder);
    expect(stderr).toContain('/admin:');
    expect(stderr).not.toContain('hunter2');
  });

  it('is left out of a warning', async () => {
    const folder = temporaryFolder();
    mkdirSync(join(folder, name));
    const source = `import { rmSync } from 'node:fs'; export default () => rmSync('${name}', { recursive: true });`;
    writeFileSync(join(folder, 'removing.mjs'), source);
    const stderr = await stderrOf(['run', 'removing.mjs', '-j', '1', '--report', `${name}/report.html`], folder);
    expect(stderr).toMatch(/REARGUARD_REPORT_NOT_WRITTEN.*'admin:@host\/report.html'/);
  });
});
