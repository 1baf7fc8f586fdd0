import { Component } from '@angular/core';
import { bootstrapApplication } from '@angular/platform-browser';
import { PrimePage } from './prime-page';

@Component({
  selector: 'app-root',
  imports: [PrimePage],
  template: `
    @defer {
      <app-prime-page />
    } @placeholder {
      <span>Loading…</span>
    }
  `,
})
class App {}

bootstrapApplication(App);
