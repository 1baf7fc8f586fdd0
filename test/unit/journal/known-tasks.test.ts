import { describe, expect, it } from 'vitest';
import { DONE, NameSet, NEW, NumberSet, SEEN } from '../../../src/addons/journal/known-tasks.js';

describe('numbers', () => {
  it('are found again, and so is the next one that is missing', () => {
    const numbers = new NumberSet();
    for (let n = 0; n < 100_000; n++) if (n !== 77 && n !== 5_000) numbers.add(n);
    numbers.add(200_001);
    expect([76, 77, 78, 5_000, 99_999, 100_000, 200_001, 200_002].map((n) => numbers.has(n))).toEqual([
      true,
      false,
      true,
      false,
      true,
      false,
      true,
      false,
    ]);
    expect([0, 77, 78, 5_001, 200_001, 200_002].map((n) => numbers.nextMissing(n))).toEqual([
      77, 77, 5_000, 100_000, 200_002, 200_002,
    ]);
    expect(numbers.end).toBe(200_002);
  });
});

describe('names', () => {
  const encoder = new TextEncoder();
  const see = (names: NameSet, name: string): number => {
    const bytes = encoder.encode(name);
    return names.see(bytes, bytes.length);
  };

  it('are told apart, however alike they are', () => {
    const names = new NameSet();
    const count = 30_000;
    for (let n = 0; n < count; n++) {
      const bytes = encoder.encode(`xx"photos/2026/${n}.jpg"`);
      names.addDone(bytes, 2, bytes.length);
    }
    let wrong = 0;
    for (let n = 0; n < count; n++) {
      if (see(names, `"photos/2026/${n}.jpg"`) !== DONE) wrong++;
      if (see(names, `"photos/2026/${n}.jpeg"`) !== NEW) wrong++;
    }
    expect(wrong).toBe(0);
  });

  it('are known to come a second time in this run', () => {
    const names = new NameSet();
    expect(['"a"', '"b"', '"a"', '""', '""'].map((name) => see(names, name))).toEqual([NEW, NEW, SEEN, NEW, SEEN]);
  });
});
