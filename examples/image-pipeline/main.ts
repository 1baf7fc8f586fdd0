import { catchError, combineLatest, EMPTY, finalize, switchMap, takeUntil, tap } from 'rxjs';
import { cancel$, files$, filter$ } from './controls.js';
import { createGallery } from './gallery.js';
import { createThumbnails } from './pipeline.js';

// New photos, another filter and the Cancel button all stop the running job in the same way: by unsubscribing.
combineLatest([files$, filter$])
  .pipe(
    switchMap(([files, filter]) => {
      const gallery = createGallery(files);
      return createThumbnails(files, filter, gallery.showFailure).pipe(
        tap({ next: gallery.showThumbnail, error: gallery.failRemaining }),
        catchError(() => EMPTY),
        takeUntil(cancel$),
        finalize(gallery.finish),
      );
    }),
  )
  .subscribe();
