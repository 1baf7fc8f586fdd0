/**
 * Lists all that a value holds. An object that comes again is listed by its number, which `toEqual` would not tell from a copy.
 * Random values need this oracle: to `deepStrictEqual` of Node 20 no invalid date equals another, and `toStrictEqual` takes a field named `constructor` for the class.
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
    // An object without a prototype gets the usual one when it travels.
    const prototype: object = Object.getPrototypeOf(part) ?? Object.prototype;
    parts.push(prototype);
    if (ArrayBuffer.isView(part))
      parts.push(Buffer.from(part.buffer, part.byteOffset, part.byteLength).toString('hex'));
    else if (part instanceof ArrayBuffer) parts.push(Buffer.from(part).toString('hex'));
    else if (part instanceof Map || part instanceof Set) parts.push([...part.entries()].flat().map(show));
    else {
      parts.push(part instanceof RegExp ? String(part) : show(prototype.valueOf.call(part)));
      const names = Object.getOwnPropertyNames(part);
      for (const name of part instanceof Error ? names.sort() : names) parts.push(name, show(Reflect.get(part, name)));
    }
  }
  return parts;
}
