import { TestBed } from '@angular/core/testing';
import { inlineWorker } from 'rearguard/testing';
import { Subject } from 'rxjs';
import { expect, it } from 'vitest';
import { WordProgress } from './word-progress';
import { WORKER } from './words';

it('shows the progress, and then the result', async () => {
  const result$ = new Subject<number>();
  const halfway = inlineWorker((_file: File, context) => {
    context.reportProgress(0.5);
    return result$;
  });
  TestBed.overrideProvider(WORKER, { useValue: halfway });
  const fixture = TestBed.createComponent(WordProgress);
  const element: HTMLElement = fixture.nativeElement;
  fixture.componentRef.setInput('file', new File([], 'a.txt'));
  await fixture.whenStable();
  await expect.poll(() => element.querySelector('progress')?.value).toBe(0.5);

  result$.next(3);
  result$.complete();
  await expect.poll(() => element.textContent).toContain('3 words');
});
