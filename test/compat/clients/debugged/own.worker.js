import { exposeSolver } from 'rearguard/worker';
import double from './plain.js';

exposeSolver(double);
