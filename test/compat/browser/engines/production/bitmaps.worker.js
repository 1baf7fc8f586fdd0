import { map, range } from 'rxjs';
import { expose, Transfer } from 'threads/worker';

const { canvas } = new OffscreenCanvas(1, 1).getContext('2d');

expose({
  emit: (count) => range(count).pipe(map(() => Transfer(canvas.transferToImageBitmap()))),
  ping: (value) => value,
});
