// What the compiler says about the declarations of the package. All tests share one run of it.
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { beforeAll, describe, expect, test } from 'vitest';

const HERE = dirname(fileURLToPath(import.meta.url));
const HEAD = `
  import { createPool, solveWith, workerPool, type WorkerOf } from 'rearguard';
  import { of } from 'rxjs';
  const url = new URL('./worker.js', import.meta.url);
  const worker: WorkerOf<(text: string) => number> = url;
  const named: WorkerOf<{ hash(text: string): string; half(n: number): number }> = url;
  const add: WorkerOf<(a: number, b: number) => number> = url;
  const scheduler = ['a'];
  const numbers = [1];
`;

/**
 * Each mistake, with marks around what TypeScript underlines, and a part of what it says. The first word of a mistake is the
 * option that the compiler has to name.
 */
const MISTAKES: Record<string, readonly (readonly [code: string, message: string])[]> = {
  'concurrencyPerWorker is misspelt': [
    ['workerPool({ scheduler, worker, «concurencyPerWorker»: 2 })', "Did you mean to write 'concurrencyPerWorker'?"],
    ['createPool(url, { «concurencyPerWorker»: 2 })', "Did you mean to write 'concurrencyPerWorker'?"],
    ["of('a').pipe(solveWith(worker, { «concurencyPerWorker»: 2 }))", "Did you mean to write 'concurrencyPerWorker'?"],
  ],
  'size has the wrong type': [
    ["workerPool({ scheduler, worker, «size»: '4' })", "'string' is not assignable to type '((number"],
    ["createPool(url, { «size»: '4' })", "'string' is not assignable to type '((number"],
    ["of(1).pipe(solveWith((n) => n, { «size»: '4' }))", "'string' is not assignable to type '((number"],
  ],
  'size is given for a pool that is open': [
    ["of('a').pipe(solveWith(createPool(worker), { «size»: 4 }))", "'size' does not exist"],
    ['createPool(worker).map(scheduler, { «size»: 4 })', "'size' does not exist"],
  ],
  'scheduler gives tasks that the worker does not take': [
    ['workerPool({ «scheduler»: numbers, worker })', "'number' is not assignable to type 'string'"],
    ['workerPool({ «scheduler»: of(1), worker })', 'a scheduler of the tasks that the worker takes'],
    ['workerPool({ async *«scheduler»() { yield 1; }, worker })', 'a scheduler of the tasks that the worker takes'],
    [
      "workerPool({ «scheduler»: numbers, worker: named, solver: 'hash' })",
      "'number' is not assignable to type 'string'",
    ],
  ],
  'tasks is no option': [['workerPool({ «tasks»: scheduler, worker })', "'tasks' does not exist"]],
  'timeout is a text': [
    ["createPool(worker).run('a', { «timeout»: '5s' })", "'string' is not assignable"],
    ["createPool(worker).map(scheduler, { «timeout»: '5s' })", "'string' is not assignable"],
  ],
  'worker is missing, a path, or a file without a solver': [
    ['workerPool(«{ scheduler }»)', "'worker' is missing"],
    ["workerPool({ scheduler, «worker»: './worker.js' })", "'string' is not assignable to type 'WorkerSource<"],
    ["const «none»: WorkerOf<typeof import('./no-solver.js')> = url", 'the worker file must export a function'],
  ],
  'processResult takes other results': [
    [
      'workerPool({ scheduler, worker, «processResult»: (n: string) => n })',
      "'number' is not assignable to type 'string'",
    ],
    [
      'createPool(worker).map(scheduler, { «processResult»: (n: string) => n })',
      "'number' is not assignable to type 'string'",
    ],
  ],
  'payload is not what the worker takes': [
    ['workerPool({ scheduler: numbers, worker, «payload»: (n) => n })', "'number' is not assignable to type 'string'"],
    ['createPool(worker).solve(numbers, { «payload»: (n) => n })', "'number' is not assignable to type 'string'"],
  ],
  'solver has an unknown name': [
    ["workerPool({ scheduler, worker: named, «solver»: 'hsah' })", `'"hsah"' is not assignable to type '(("`],
    ["createPool(named).run('a', { «solver»: 'hsah' })", `'"hsah"' is not assignable to type '(("`],
  ],
  'solver is missing': [
    ['workerPool({ scheduler, «worker»: named })', 'choose one with the option solver'],
    ["createPool(named).run(«'a'»)", 'choose one with the option solver'],
    ["of('a').pipe(solveWith(«named»))", 'choose one with the option solver'],
  ],
  'spread is missing': [
    ['workerPool({ scheduler: [[1, 2]], «worker»: add })', 'needs the option spread: true'],
    ['of([1, 2]).pipe(solveWith(«add»))', 'needs the option spread: true'],
    ['createPool(«add»)', 'needs the option spread: true'],
  ],
};

const unmarked = (code: string): string => code.replace(/[«»]/g, '');
const ENTRIES = Object.keys(JSON.parse(readFileSync(join(HERE, '../../package.json'), 'utf8')).exports)
  .filter((path) => !/json|plugin/.test(path))
  .map((path) => `rearguard${path.slice(1)}`);
const fileOf = (code: string): string => join(HERE, `piece-${PIECES.indexOf(code)}.ts`);
const exportAll = (entry: string): string => `export * from '${entry}';`;
const withHead = (code: string): string => HEAD + unmarked(code);
const PIECES = [
  ...Object.values(MISTAKES).flatMap((each) => each.map(([code]) => withHead(code))),
  ...ENTRIES.map(exportAll),
];
const EXPORTED = join(HERE, 'exported.ts');

let program: ts.Program;
beforeAll(() => {
  const files = new Map(PIECES.map((code) => [fileOf(code), code]));
  const config = ts.readConfigFile(join(HERE, 'tsconfig.json'), ts.sys.readFile).config as object;
  const parsed = ts.parseJsonConfigFileContent({ ...config, include: [], files: [] }, ts.sys, HERE);
  const options = { ...parsed.options, noEmit: false, declaration: true, emitDeclarationOnly: true };
  const host = ts.createCompilerHost(options);
  const { fileExists, readFile } = host;
  host.fileExists = (name) => files.has(name) || fileExists(name);
  host.readFile = (name) => files.get(name) ?? readFile(name);
  program = ts.createProgram([...files.keys(), EXPORTED], options, host);
});

/** Returns the code with marks around what is underlined, and the lines of the messages. */
function complaintsAbout(code: string): { marked: string; lines: string[] } {
  const errors = program.getSemanticDiagnostics(program.getSourceFile(fileOf(code)));
  const marked = errors.reduceRight((text, { start = 0, length = 0 }) => {
    const end = start + length;
    return `${text.slice(0, start)}«${text.slice(start, end)}»${text.slice(end)}`;
  }, code);
  const linesOf = ({ messageText }: ts.DiagnosticRelatedInformation): string[] =>
    ts.flattenDiagnosticMessageText(messageText, '\n').split('\n');
  return { marked, lines: errors.flatMap(linesOf) };
}

describe.each(Object.entries(MISTAKES))('%s', (mistake, examples) => {
  test.each(examples)('%s', (code, message) => {
    const { marked, lines } = complaintsAbout(withHead(code));
    expect(marked).toBe(HEAD + code);
    expect(lines.join('\n')).toContain(message);
    expect(lines.length, lines.join('\n')).toBeLessThanOrEqual(5);
    expect(lines.join('\n')).not.toMatch(/overload|TaskFor|SolverTask|NoInfer/);
    expect(lines.join('\n')).toMatch(new RegExp(mistake.split(' ')[0] as string, 'i'));
  });
});

function exportsOf(entry: string): ts.Symbol[] {
  const checker = program.getTypeChecker();
  const file = program.getSourceFile(fileOf(exportAll(entry))) as ts.SourceFile;
  const names = checker.getExportsOfModule(checker.getSymbolAtLocation(file) as ts.Symbol);
  return names.map((name) => (name.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(name) : name));
}

test('rearguard exports at most 45 names, values and types together', () => {
  const names = exportsOf('rearguard').map(({ name }) => name);
  expect(names).toEqual(expect.arrayContaining(['workerPool', 'WorkerOf']));
  expect(names.length, names.join(' ')).toBeLessThanOrEqual(45);
});

test.each(ENTRIES)('each function and method of %s has one signature', (entry) => {
  const functions = exportsOf(entry)
    .flatMap((symbol) => [symbol, ...(symbol.members?.values() ?? [])])
    .filter(({ flags }) => flags & (ts.SymbolFlags.Function | ts.SymbolFlags.Method))
    // `rearguard/threads` passes on functions of threads.js.
    .filter(({ declarations }) => !declarations?.[0]?.getSourceFile().fileName.includes('node_modules/threads/'));
  expect(functions).not.toEqual([]);
  expect(functions.filter(({ declarations }) => declarations?.length !== 1).map(({ name }) => name)).toEqual([]);
});

test('the declarations of a library that exports its pools need only the entry points', () => {
  let declared = '';
  const { diagnostics } = program.emit(program.getSourceFile(EXPORTED), (_, text) => {
    declared = text;
  });
  expect(diagnostics.map(({ messageText }) => messageText)).toEqual([]);
  expect(declared).toContain('pool: import("rearguard").Pool<');
  expect(declared).not.toContain('import(".');
});
