import { byId, element, setText } from '../shared/element.js';
import type { Thumbnail } from './pipeline.js';

const list = byId('gallery');
const status = byId('status');
const progress = byId<HTMLProgressElement>('progress');
const cancel = byId<HTMLButtonElement>('cancel');

/** Replaces the gallery with a placeholder for each file, and returns the functions that fill them in. */
export function createGallery(files: readonly File[]) {
  const pending = new Map(files.map((file) => [file, element('p', 'preview placeholder', 'Waiting')]));
  const counts = { done: 0, failed: 0 };

  for (const image of list.querySelectorAll('img')) URL.revokeObjectURL(image.src);
  list.replaceChildren();
  for (const [file, placeholder] of pending)
    list.append(element('li', '', placeholder, element('p', 'name', file.name)));
  setText(status, 'Processing…');
  progress.value = 0;
  cancel.disabled = false;

  function settle(file: File, outcome: keyof typeof counts, preview: HTMLElement) {
    pending.get(file)?.replaceWith(preview);
    pending.delete(file);
    counts[outcome]++;
    progress.value = 1 - pending.size / files.length;
  }

  function showThumbnail({ file, blob }: Thumbnail) {
    const image = element('img', 'preview');
    image.alt = `Thumbnail of ${file.name}`;
    image.loading = 'lazy';
    image.src = URL.createObjectURL(blob);
    settle(file, 'done', image);
  }

  function showFailure(file: File, error: Error) {
    // The cause of a TaskError is what the solver threw.
    const { message } = error.cause instanceof Error ? error.cause : error;
    settle(file, 'failed', element('p', 'preview placeholder failed', message));
  }

  function failRemaining(error: Error) {
    for (const file of pending.keys()) showFailure(file, error);
  }

  function finish() {
    for (const placeholder of pending.values()) setText(placeholder, 'Cancelled');
    setText(status, `${counts.done} done, ${counts.failed} failed, ${pending.size} cancelled`);
    cancel.disabled = true;
  }

  return { showThumbnail, showFailure, failRemaining, finish };
}
