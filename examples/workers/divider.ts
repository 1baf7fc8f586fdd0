// A minimal WebAssembly library. Node's type declarations do not include this global.
declare const WebAssembly: {
  instantiate(code: Uint8Array): Promise<{
    instance: { exports: { memory: { buffer: ArrayBuffer }; divide(a: number, b: number): void } };
  }>;
};

// (module
//   (memory (export "memory") 1)
//   (func (export "divide") (param i32 i32)
//     (i32.store (i32.const 0) (i32.div_s (local.get 0) (local.get 1)))
//     (i32.store (i32.const 4) (i32.rem_s (local.get 0) (local.get 1)))))
const CODE = [
  '0061736d 01000000',
  '0106 01 60027f7f00',
  '0302 01 00',
  '0503 01 0001',
  '0713 02 066d656d6f72790200 066469766964650000',
  '0a18 01 1600 4100200020016d360200 4104200020016f360200 0b',
];

/** Returns the quotient and the remainder, as a view of the module's memory. */
export type Divide = (a: number, b: number) => Int32Array;

export async function loadDivider(): Promise<Divide> {
  const { instance } = await WebAssembly.instantiate(Buffer.from(CODE.join('').replaceAll(' ', ''), 'hex'));
  const { memory, divide } = instance.exports;
  return (a, b) => {
    divide(a, b);
    return new Int32Array(memory.buffer, 0, 2);
  };
}
