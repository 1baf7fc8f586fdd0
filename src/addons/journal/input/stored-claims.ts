// With the option `distinct`, the tasks that earlier runs have finished keep their values. These are not stored, but
// computed again from the stored tasks. An unfinished task claims its value when it comes again.

import type { Serializer } from '../../../base/serialization/serializer.js';
import { tryOr } from '../../../utils/try-or.js';
import type { DistinctValues } from '../../pool-api.js';
import { decodeValue } from '../storage/outcome-codec.js';
import type { OutcomeRow } from '../storage/schema.js';

/** A repeat is stored as done by the worker 0. It claims nothing, because the first task may not have finished. */
const isRepeat = ({ status, worker }: OutcomeRow): boolean => status === 'done' && worker === 0;

/** Claims and releases values for stored outcomes. If `distinct` throws for a task, that task has failed without one. */
export class StoredClaims {
  private readonly values: DistinctValues;
  private readonly serializer: Serializer | undefined;

  constructor(values: DistinctValues, serializer: Serializer | undefined) {
    this.values = values;
    this.serializer = serializer;
  }

  claim(row: OutcomeRow): void {
    if (!isRepeat(row)) tryOr(() => this.values.claim(decodeValue(row.task, this.serializer)));
  }

  release(row: OutcomeRow): void {
    if (!isRepeat(row)) tryOr(() => this.values.release(decodeValue(row.task, this.serializer)));
  }
}
