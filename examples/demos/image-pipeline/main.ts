import { catchError, combineLatest, defer, EMPTY, finalize, switchMap, takeUntil, tap } from 'rxjs';
import { cancel$, files$, filter$ } from './controls.js';
import { createGallery } from './gallery.js';

// The import is dynamic, so that the pool is not part of the page's initial bundle.
const pipeline$ = defer(() => import('./pipeline.js'));

// New photos, another filter and the Cancel button all stop the running job in the same way: by unsubscribing.
combineLatest([files$, filter$])
  .pipe(
    switchMap(([files, filter]) => {
      const gallery = createGallery(files);
      return pipeline$.pipe(
        switchMap(({ createThumbnails }) => createThumbnails(files, filter, gallery.showFailure)),
        tap({ next: gallery.showThumbnail, error: gallery.failRemaining }),
        catchError(() => EMPTY),
        takeUntil(cancel$),
        finalize(gallery.finish),
      );
    }),
  )
  .subscribe();
