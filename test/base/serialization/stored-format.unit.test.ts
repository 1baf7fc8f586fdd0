// Reads what an earlier build has stored. If a test fails, see `value-format.ts`, and do not write the fixtures again.

import { deepStrictEqual } from 'node:assert';
import { copyFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { deserialize } from 'node:v8';
import { workerPool } from 'rearguard';
import { fileJournal, readJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { lastValueFrom, toArray } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { decodeValue } from '../../../src/addons/journal/storage/outcome-codec.js';
import { unpack } from '../../../src/base/serialization/pack-values.js';
import { CHILD, JOURNAL_OPTIONS, solve, TASKS } from '../../fixtures/stored-format/job.mjs';
import { VALUES } from '../../fixtures/stored-format/values.mjs';
import { folder } from '../../support/journaled.js';

const fixture = (name: string): URL => new URL(`../../fixtures/stored-format/${name}`, import.meta.url);

describe('a journal from an earlier build', () => {
  function copyOfJournal(): string {
    const path = join(folder(), 'job.journal');
    copyFileSync(fixture('interrupted.journal'), path);
    return path;
  }

  it('replays its results, and runs only the unfinished tasks', async () => {
    const ran: unknown[] = [];
    const results$ = workerPool({
      scheduler: TASKS,
      worker: inlineWorker<{ name: string }, unknown>((task, context) => {
        ran.push(task);
        return solve(task, context);
      }),
      size: 1,
      journal: fileJournal(copyOfJournal(), { ...JOURNAL_OPTIONS, replay: 'results' }),
      deadLetters: () => undefined,
    });
    deepStrictEqual(await lastValueFrom(results$.pipe(toArray())), [
      'json',
      new Map([[1n, { bytes: Buffer.from('bytes'), pattern: /a+/g }]]),
      Uint8Array.of(7, 7, 7),
      'parent',
      'child',
      'unfinished',
    ]);
    expect(ran).toEqual([CHILD, { name: 'unfinished' }]);
  });

  it('has the error of its failed task', async () => {
    const causes: unknown[] = [];
    for await (const { history } of readJournal(copyOfJournal())) {
      causes.push(...history.map(({ error }) => error.cause));
    }
    expect(causes).toMatchObject([{ name: 'RangeError', message: 'too far', code: 'E_FAR' }]);
  });
});

const PACKED = JSON.parse(readFileSync(fixture('packed.json'), 'utf8'));

describe.each([
  ['a journal', (name: string) => decodeValue(PACKED[name].journal)],
  ['NATS', (name: string) => unpack(deserialize(Buffer.from(PACKED[name].nats, 'base64')))],
])('values that an earlier build packed for %s', (_store, readWrapped) => {
  const read = <T>(name: string): T => (readWrapped(name) as [T])[0];

  it.each(Object.entries(VALUES))('reads %s', (name, value) => {
    deepStrictEqual(readWrapped(name), [value, undefined]);
  });

  it('keeps the identity of objects', () => {
    const root = read<{ self: object; parts: object[]; again: object[] }>('references');
    expect(root.self).toBe(root);
    for (const [at, part] of root.parts.entries()) expect(root.again[at]).toBe(part);
  });

  it('keeps overlapping views on one buffer', () => {
    expect(new Set(read<ArrayBufferView[]>('overlapping views').map(({ buffer }) => buffer)).size).toBe(1);
  });

  it('keeps a buffer resizable', () => {
    expect(read('a resizable buffer')).toHaveProperty('maxByteLength', 16);
  });

  it('keeps the stack and the causes of an error', () => {
    const error = read<Error>('an error with a cause');
    expect(error.stack).toBe(VALUES['an error with a cause'].stack);
    expect(error).toHaveProperty('cause.cause.code', 7);
  });
});
