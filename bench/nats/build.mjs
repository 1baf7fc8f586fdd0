import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/** Imports an entry point of rearguard from a checkout that has been built. */
export const importBuilt = (folder, entry) => import(pathToFileURL(join(folder, `dist/node/${entry}.js`)).href);
