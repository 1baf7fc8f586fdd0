import type { Phase } from '../base/contract/pool-status.js';

/** An event that moves a pool to another phase. */
export type LifeEvent = 'start' | 'drain' | 'stop' | 'fail';

const ORDER: Record<Phase, number> = { new: 0, running: 1, draining: 2, stopped: 3, failed: 3 };
const NEXT: Record<LifeEvent, Phase> = { start: 'running', drain: 'draining', stop: 'stopped', fail: 'failed' };

/** Returns the phase after an event. Phases only move forward, and a pool that has ended keeps its final phase. */
export function nextPhase(phase: Phase, event: LifeEvent): Phase {
  const next = NEXT[event];
  return ORDER[next] > ORDER[phase] ? next : phase;
}

/** Whether a pool accepts new tasks in this phase. */
export const takesTasks = (phase: Phase): boolean => phase === 'new' || phase === 'running';
