import { provideZoneChangeDetection } from '@angular/core';
import { bootstrapApplication } from '@angular/platform-browser';
import { PrimeCounts } from './prime-counts';

bootstrapApplication(PrimeCounts, { providers: [provideZoneChangeDetection()] }).then((app) =>
  app.isStable.subscribe((isStable) => document.body.classList.toggle('stable', isStable)),
);
