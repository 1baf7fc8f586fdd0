import workerpool from 'workerpool';
import { solve } from '../behaviours.mjs';

workerpool.worker({ solve });
