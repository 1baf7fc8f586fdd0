import * as faults from './faults.js';
import * as flow from './flow.js';
import * as solvers from './solvers.js';

export type Scenarios = typeof faults & typeof flow & typeof solvers;

Object.assign(window, { scenarios: { ...faults, ...flow, ...solvers } });
