import { expose, registerSerializer } from 'threads/worker';
import { asText } from './as-text.js';

registerSerializer(asText);

expose({ double: (date) => [typeof date, 2 * new Date(date).getTime()] });
