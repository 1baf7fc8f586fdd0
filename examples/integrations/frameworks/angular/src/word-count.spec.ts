import { TestBed } from '@angular/core/testing';
import { inlineWorker } from 'rearguard/testing';
import { NEVER } from 'rxjs';
import { expect, it } from 'vitest';
import { WordCount } from './word-count';
import { WORKER, Words } from './words';
import solver from './words.worker';

it('counts the words of a file', async () => {
  TestBed.overrideProvider(WORKER, { useValue: inlineWorker(solver) });
  const fixture = TestBed.createComponent(WordCount);
  fixture.componentRef.setInput('file', new File(['one two\nthree'], 'a.txt'));
  await fixture.whenStable();
  expect(fixture.nativeElement.textContent).toContain('3 words');
});

it('shows why a task failed', async () => {
  const failing = inlineWorker(() => Promise.reject(new Error('the disk is gone')));
  TestBed.overrideProvider(WORKER, { useValue: failing });
  const fixture = TestBed.createComponent(WordCount);
  fixture.componentRef.setInput('file', new File([], 'a.txt'));
  await fixture.whenStable();
  expect(fixture.nativeElement.textContent).toMatch(/Failed: .*the disk is gone/);
});

it('cancels its task, and then counts another file', async () => {
  const fake = inlineWorker((file: File) => (file.name === 'endless.txt' ? NEVER : 7));
  TestBed.overrideProvider(WORKER, { useValue: fake });
  const { pool } = TestBed.inject(Words);
  const fixture = TestBed.createComponent(WordCount);
  fixture.componentRef.setInput('file', new File([], 'endless.txt'));
  await expect.poll(() => pool.status.inFlight).toBe(1);

  fixture.nativeElement.querySelector('button').click();
  await expect.poll(() => pool.status.inFlight).toBe(0);
  expect(fixture.nativeElement.textContent).toContain('Cancelled');

  fixture.componentRef.setInput('file', new File([], 'a.txt'));
  await fixture.whenStable();
  expect(fixture.nativeElement.textContent).toContain('7 words');
});
