import { fileURLToPath } from 'node:url';
import { register } from 'tsx/esm/api';

const tsconfig = fileURLToPath(new URL('../tsconfig.json', import.meta.url));
const loader = register({ namespace: 'sources', tsconfig });

/** Imports a file of `src`, for what the package does not export. Its classes are not those of `dist`. */
export const importSource = (path) => loader.import(`../src/${path}.ts`, import.meta.url);
