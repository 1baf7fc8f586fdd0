// Describes the tool that compiles TypeScript, so that a worker can use the same one as the main thread.

/** The tool that compiles TypeScript for the main thread. Workers do not inherit it, so it is sent to them as JSON. */
export type TypeScriptTool = Tsx | TsNode | TestRunner;

export interface Tsx {
  readonly name: 'tsx';
  readonly from: string;
  /** The name or path in the flag. `npx` installs tsx outside the project. */
  readonly specifier: string;
}

export interface TsNode {
  readonly name: 'ts-node';
  readonly from: string;
  readonly options: object;
}

export interface TestRunner {
  readonly name: 'vitest' | 'jest';
  readonly from: string;
  /** The format to which it compiles the tests. */
  readonly format: 'module' | 'commonjs';
}
