// Prints the globals that loading defines: `node globals.mjs import|require <specifier>…`.
import { createRequire } from 'node:module';

const [how, ...specifiers] = process.argv.slice(2);
const before = new Set(Reflect.ownKeys(globalThis));
for (const specifier of specifiers) {
  if (how === 'require') createRequire(import.meta.url)(specifier);
  else await import(specifier);
}
const added = Reflect.ownKeys(globalThis).filter((key) => !before.has(key));
console.log(JSON.stringify(added.map(String)));
