import { inlineWorker } from 'rearguard/testing';
import { expect, it } from 'vitest';
import { totalWords } from './total-words.ts';

it('adds up the counts', async () => {
  const alwaysTen = inlineWorker((_text: string) => 10);
  expect(await totalWords(['a', 'b'], alwaysTen)).toBe(20);
});
