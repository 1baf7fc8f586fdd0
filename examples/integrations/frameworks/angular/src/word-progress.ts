import { Component, inject, input, linkedSignal } from '@angular/core';
import { rxResource } from '@angular/core/rxjs-interop';
import { Words } from './words';

@Component({
  selector: 'app-word-progress',
  template: `
    @let event = events.hasValue() ? events.value() : undefined;
    <output>
      @switch (event?.type) {
        @case ('started') { Counting <progress aria-label="Progress"></progress> }
        @case ('progress') { Counting <progress aria-label="Progress" [value]="event.progress"></progress> }
        @case ('result') { {{ event.result }} words }
        @default {
          @if (events.error(); as error) { Failed: {{ error.message }} }
          @else { {{ task() ? 'Waiting' : 'Cancelled' }} }
        }
      }
    </output>
    @if (!task()) {
      <button (click)="task.set(file())">Count again</button>
    } @else if (event?.type !== 'result' && !events.error()) {
      <button (click)="task.set(undefined)">Cancel</button>
    }
  `,
})
export class WordProgress {
  private readonly pool = inject(Words).pool;
  readonly file = input.required<File>();
  protected readonly task = linkedSignal<File | undefined>(this.file);
  protected readonly events = rxResource({
    params: this.task,
    stream: ({ params }) => this.pool.runWithProgress$<number>(params),
  });
}
