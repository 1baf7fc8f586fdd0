// Test runners compile only the modules in their own sandbox. A worker uses the compiler that is installed with them.
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { attempt } from '../attempt.js';
import type { TestRunner } from './detect-tool.js';

/** Compiles one TypeScript file, without checking its types. Throws if it has a syntax error. */
export type Compile = (source: string, path: string) => string;

interface Compiler {
  /** A chain of packages, each a dependency of the one before. The last one is the compiler. */
  readonly packages: readonly string[];
  // biome-ignore lint/suspicious/noExplicitAny: The packages belong to the application, so their types are not available.
  create(api: any, runner: TestRunner): Compile;
}

/** The options for both compilers of Vite. Vitest provides `__dirname` and `__filename` even in ES modules. */
const vitestOptions = (path: string) => ({
  target: `node${process.versions.node}`,
  define: { __dirname: JSON.stringify(dirname(path)), __filename: JSON.stringify(path) },
});

/** Vite 8 and later. */
const oxc: Compiler = {
  packages: ['vitest/package.json', 'vite/package.json', 'rolldown/utils'],
  create: (api) => (source, path) => {
    const { code, errors } = api.transformSync(path, source, vitestOptions(path));
    if (errors.length > 0) throw new SyntaxError(errors[0].message);
    return code;
  },
};

/** Vite 7 and earlier. Unlike `transformSync`, `buildSync` reads tsconfig.json. */
const esbuild: Compiler = {
  packages: ['vitest/package.json', 'vite/package.json', 'esbuild'],
  create: (api) => (_source, path) => {
    const options = { ...vitestOptions(path), entryPoints: [path], write: false, logLevel: 'silent' };
    return api.buildSync(options).outputFiles[0].text;
  },
};

const typescript: Compiler = {
  packages: ['ts-jest', 'typescript'],
  create(api, { from, format }) {
    const configFile = api.findConfigFile(dirname(fileURLToPath(from)), api.sys.fileExists);
    const compilerOptions = {
      target: api.ScriptTarget.ES2022,
      esModuleInterop: true,
      ...(configFile && api.getParsedCommandLineOfConfigFile(configFile, {}, api.sys).options),
      module: format === 'module' ? api.ModuleKind.ESNext : api.ModuleKind.CommonJS,
    };
    return (source, fileName) => {
      const output = api.transpileModule(source, { fileName, compilerOptions, reportDiagnostics: true });
      // Diagnostics without a file are about the options.
      const error = output.diagnostics.find(({ file }: { file?: unknown }) => file);
      if (error) throw new SyntaxError(`${fileName}: ${api.flattenDiagnosticMessageText(error.messageText, '\n')}`);
      return output.outputText;
    };
  },
};

/** The default of Jest. It reads the Babel configuration of the project. */
const babel: Compiler = {
  packages: ['jest', '@jest/core', '@jest/transform', '@babel/core'],
  create(api, { format }) {
    const caller = { name: 'rearguard', supportsStaticESM: format === 'module', supportsDynamicImport: true };
    return (source, filename) => api.transformSync(source, { filename, caller, retainLines: true })?.code ?? source;
  },
};

const COMPILERS = { vitest: [oxc, esbuild], jest: [typescript, babel] };

/** Returns a function that loads the compiler of a test runner. Undefined if none is installed. */
export function findCompiler(runner: TestRunner): (() => Compile) | undefined {
  for (const { packages, create } of COMPILERS[runner.name]) {
    const path = attempt(() => packages.reduce((from, name) => createRequire(from).resolve(name), runner.from));
    if (path) return () => create(createRequire(path)(path), runner);
  }
  return undefined;
}
