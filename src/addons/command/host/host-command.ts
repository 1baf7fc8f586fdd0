import process from 'node:process';
import { RearguardError } from '../../../base/errors/error-classes.js';
import { packageVersion } from '../command-line.js';
import { HOST_HELP } from './host-arguments.js';

/** `rearguard host`. Only this needs the packages of `rearguard/nats`: the help does not. */
export async function hostCommand(args: readonly string[], name: string): Promise<void> {
  const asked = (...options: string[]): boolean => options.some((option) => args.includes(option));
  if (asked('--help', '-h')) return void process.stdout.write(`${HOST_HELP}\n`);
  if (asked('--version')) return void process.stdout.write(`${packageVersion()}\n`);
  // A static import could not be caught if the packages are missing.
  try {
    const { runHost } = await import('./run-host.js');
    await runHost(args, name);
  } catch (error) {
    if (!(error instanceof RearguardError)) throw error;
    process.stderr.write(`${name}: ${error.message}\n`);
    process.exitCode = 2;
  }
}
