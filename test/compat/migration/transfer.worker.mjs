import { Piscina } from 'piscina';
import { Tinypool } from 'tinypool';

let bytes;

export function setup(size) {
  bytes = new Uint8Array(size);
}

export const piscina = () => Piscina.move(bytes);
export const tinypool = () => Tinypool.move(bytes);
export const bytesLeft = () => bytes.length;
