/** For each job, what turns a result into an integer. All contestants must come to the same sum of those. */
export const WEIGHTS = {
  ast: (tree) => tree.body.length + tree.loc.end.line,
  rows: ({ size, first }) => size.words + first.length,
  generator: (word) => word.length,
  streams: (words) => words.length,
  'short-jobs': Math.round,
  lines: (lines) => lines.length,
  hash: (digest) => digest.charCodeAt(0),
  gzip: (bytes) => bytes.length,
  minify: ({ code, map }) => code.length + map.length,
  csv: (records) => records.length * Object.keys(records.at(-1)).length,
  'wide-results': (rows) => rows.length * Object.keys(rows.at(-1)).length,
  'wide-tasks': (count) => count,
  buffers: (bytes) => bytes[0] + bytes.length,
  texts: (text) => text.length + text.charCodeAt(0),
  chains: ({ chain, left }) => chain + left,
  failures: (result) => Number(result === undefined),
};
