import { exposeSolver } from 'rearguard/worker';
import { registerSerializer } from 'threads/worker';
import { asText } from './as-text.js';

registerSerializer(asText);

exposeSolver((date) => [typeof date, 2 * date.getTime()]);
