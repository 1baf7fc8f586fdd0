import { readFileSync } from 'node:fs';
import { title } from './title.ts';

export default (name: string) => `${title} ${readFileSync(`pages/${name}`, 'utf8')}`;
