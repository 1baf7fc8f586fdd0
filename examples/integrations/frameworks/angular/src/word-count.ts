import { Component, inject, input, linkedSignal } from '@angular/core';
import { rxResource } from '@angular/core/rxjs-interop';
import { Words } from './words';

@Component({
  selector: 'app-word-count',
  template: `
    <output>
      @if (words.hasValue()) { {{ words.value() }} words }
      @else if (words.error(); as error) { Failed: {{ error.message }} }
      @else { {{ task() ? 'Counting' : 'Cancelled' }} }
    </output>
    @if (words.isLoading()) { <button (click)="task.set(undefined)">Cancel</button> }
    @else if (!task()) { <button (click)="task.set(file())">Count again</button> }
  `,
})
export class WordCount {
  private readonly pool = inject(Words).pool;
  readonly file = input.required<File>();
  protected readonly task = linkedSignal<File | undefined>(this.file);
  protected readonly words = rxResource({
    params: this.task,
    stream: ({ params }) => this.pool.run$(params),
  });
}
