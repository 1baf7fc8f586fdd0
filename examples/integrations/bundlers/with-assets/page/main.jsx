import { createPool } from 'rearguard';
import picture from './picture.jpg';

const pool = createPool(new URL('./square.worker.js', import.meta.url));

globalThis.element = (tag, properties, ...children) => {
  const created = Object.assign(document.createElement(tag), properties);
  created.append(...children);
  return created;
};

Promise.all([2, 3].map((number) => pool.run(number))).then((squares) => {
  document.body.append(<p>{squares.join(' ')}</p>, <img src={picture} alt="A cat" />);
});
