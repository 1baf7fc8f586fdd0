import { Component, signal } from '@angular/core';
import { bootstrapApplication } from '@angular/platform-browser';
import { WordCount } from './word-count';
import { WordProgress } from './word-progress';

@Component({
  selector: 'app-root',
  imports: [WordCount, WordProgress],
  template: `
    <main>
      <h1>Count words</h1>
      <p>A Web Worker counts the words of your file, which stays on your device.</p>
      <label>
        Text file
        <input #picker type="file" (change)="file.set(picker.files?.[0])" />
      </label>
      <label>
        <input #box type="checkbox" checked (change)="showsProgress.set(box.checked)" />
        Show progress
      </label>
      @if (file(); as file) {
        @defer (on immediate) {
          @if (showsProgress()) {
            <app-word-progress [file]="file" />
          } @else {
            <app-word-count [file]="file" />
          }
        } @error {
          <p role="alert">The counter could not be loaded. Reload the page.</p>
        }
      }
    </main>
  `,
})
class App {
  protected readonly file = signal<File | undefined>(undefined);
  protected readonly showsProgress = signal(true);
}

bootstrapApplication(App);
