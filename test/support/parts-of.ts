/**
 * Lists every part of a value. A repeated object is listed by its index, because `toEqual` cannot distinguish it from
 * a copy. Random values need this oracle: `toStrictEqual` mistakes a field named `constructor` for the class.
 */
export function partsOf(root: unknown): unknown[] {
  const numbers = new Map<unknown, number>([[root, 0]]);
  const show = (part: unknown): unknown => {
    if (typeof part !== 'object' || part === null) return part;
    if (!numbers.has(part)) numbers.set(part, numbers.size);
    return { object: numbers.get(part) };
  };
  const parts = [show(root)];
  for (const [part] of numbers) {
    if (typeof part !== 'object' || part === null) continue;
    // Serialization gives a null-prototype object the default prototype.
    const prototype: object = Object.getPrototypeOf(part) ?? Object.prototype;
    parts.push(prototype);
    if (ArrayBuffer.isView(part))
      parts.push(Buffer.from(part.buffer, part.byteOffset, part.byteLength).toString('hex'));
    else if (part instanceof ArrayBuffer)
      parts.push(Buffer.from(part).toString('hex'), Reflect.get(part, 'maxByteLength'));
    else if (part instanceof Map || part instanceof Set) parts.push([...part.entries()].flat().map(show));
    else {
      parts.push(part instanceof RegExp ? String(part) : show(prototype.valueOf.call(part)));
      const names = Object.getOwnPropertyNames(part);
      for (const name of part instanceof Error ? names.sort() : names) parts.push(name, show(Reflect.get(part, name)));
    }
  }
  return parts;
}
