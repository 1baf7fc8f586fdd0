import { expect } from 'vitest';
import { start } from '../../support/programs.js';
import { prepareApp } from './app-copies.mjs';

/** Builds an app of examples/integrations/frameworks for production, with a command of its own packages. Returns its folder. */
export async function buildApp(name: string, command: string, ...args: string[]): Promise<string> {
  const folder = prepareApp(name);
  const { code, stdout, stderr } = await start(`${folder}/node_modules/.bin/${command}`, args, folder, {
    NEXT_TELEMETRY_DISABLED: '1',
  }).ended;
  expect(code, `${stdout}${stderr}`).toBe(0);
  return folder;
}
