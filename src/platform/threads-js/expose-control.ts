import { expose } from '#threads-js/expose';
import type { Control } from '../../base/wire/handshake.js';
import { type Envelope, noticeOf } from '../thread-notices.js';

/** The port of a thread to the main thread. */
export interface ParentPort {
  post(data: Envelope): void;
  listen(receive: (data: unknown) => void): void;
}

/**
 * Exposes the control module of this thread to `spawnControl` on the main thread, through threads.js.
 *
 * @throws Error: it was called before
 */
export function exposeControl(control: Control, port: ParentPort): void {
  expose(control, {
    post: (message) => port.post({ rearguard: { type: 'control', message } }),
    listen: (receive) =>
      port.listen((data) => {
        const notice = noticeOf(data);
        if (notice?.type === 'control') receive(notice.message);
      }),
  });
}
