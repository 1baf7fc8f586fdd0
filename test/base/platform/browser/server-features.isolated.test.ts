import { createPool, solveWith } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { of } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';

vi.mock('#server', () => ({ SERVER: false }));

describe('a page, whose build lacks the code for journals and brokers,', () => {
  it('refuses a journal', () => {
    const options = { journal: fileJournal('never-opened.journal', { replay: 'none' }) };
    expect(() => of(1).pipe(solveWith(inlineWorker(String), options))).toThrow('journal must be omitted in browsers');
  });

  it('refuses a remote worker', () => {
    const remote = { kind: 'external', links: () => undefined, checkOptions: () => undefined };
    expect(() => createPool(remote as never)).toThrow('worker must be a URL');
  });
});
