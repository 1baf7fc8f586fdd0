// Watches the instances of WebAssembly that this worker creates from now on. Import it before a library.

/** (module (func (export "trap") unreachable)) */
const TRAP = Buffer.from('0061736d0100000001040160000003020100070801047472617000000a05010300000b', 'hex');
const { trap } = new WebAssembly.Instance(new WebAssembly.Module(TRAP)).exports;

const memories = new Set();
let mustTrap = false;

/** The next call into an instance raises a trap instead. The code of the library does not run, so nothing is damaged. */
export function trapNextCall() {
  mustTrap = true;
}

export const isModuleMemory = (buffer) => [...memories].some((memory) => memory.buffer === buffer);

export const memoryMiB = () =>
  Math.round([...memories].reduce((sum, { buffer }) => sum + buffer.byteLength, 0) / 2 ** 20);

function guarded(original) {
  const guard = (...args) => {
    if (!mustTrap) return original(...args);
    mustTrap = false;
    return trap();
  };
  return Object.assign(guard, { original });
}

function watch(instance, imports = {}) {
  const parts = [instance.exports, ...Object.values(imports)].flatMap(Object.values);
  for (const part of parts) if (part instanceof WebAssembly.Memory) memories.add(part);
  const exports = Object.entries(instance.exports).map(([name, part]) => [
    name,
    typeof part === 'function' ? guarded(part) : part,
  ]);
  return Object.defineProperty(instance, 'exports', { value: Object.fromEntries(exports) });
}

const { instantiate, Instance } = WebAssembly;
WebAssembly.Instance = new Proxy(Instance, { construct: (_, args) => watch(new Instance(...args), args[1]) });
WebAssembly.instantiate = async (source, imports) => {
  const made = await instantiate(source, imports);
  watch(made.instance ?? made, imports);
  return made;
};
// A table takes only functions of WebAssembly.
const { set } = WebAssembly.Table.prototype;
WebAssembly.Table.prototype.set = function (at, entry) {
  set.call(this, at, entry?.original ?? entry);
};
