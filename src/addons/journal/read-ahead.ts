// A resumed job usually produces its tasks in about the order in which their outcomes were stored. So when one outcome
// is found, its neighbours are read too, which spares each of them the queries for its id, its task and its result.

import type { Columns, Database } from './connection.js';

/** A _page_ is the outcomes in one range of this many values of `seq`. */
const PAGE_ROWS = 256;
/** Workers finish their tasks out of order, so several pages are in use at a time. */
const MAX_PAGES = 8;
const MAX_ROWS = MAX_PAGES * PAGE_ROWS;
/** If the tasks come in another order, a look-up wastes at most this many rows, on average. */
const ROWS_PER_LOOK_UP = 2;

/**
 * Leaves out large rows, to limit the memory. `octet_length` needs only the header of a row, so they are not even read.
 * An outcome has exactly one of `result`, `results` and `failure`, and `error` is a part of the last.
 */
const SELECT_PAGE = `SELECT * FROM outcomes WHERE seq >= ?1 AND seq < ?1 + ${PAGE_ROWS}
  AND ifnull(octet_length(id), 0) + octet_length(task)
  + coalesce(octet_length(result), octet_length(results), octet_length(failure)) < 2048`;

const pageOf = (seq: number): number => Math.floor(seq / PAGE_ROWS);

/** Copies of some rows of `outcomes`, which are not verified. A row that is not here may still exist. */
export class ReadAhead {
  private readonly database: Database;
  /** The rows of each page by their `seq`, with the oldest page first. */
  private readonly pages = new Map<number, Map<number, Columns>>();
  private readonly seqs = new Map<unknown, number>();
  /** The number of rows that may be read now. Each look-up adds to it. */
  private allowance = MAX_ROWS;

  constructor(database: Database) {
    this.database = database;
  }

  row(seq: number): Columns | undefined {
    return this.pages.get(pageOf(seq))?.get(seq);
  }

  seqOf(id: string): number | undefined {
    return this.seqs.get(id);
  }

  /** Records that a look-up has found an outcome, and may read its page. */
  found(seq: number): void {
    const page = pageOf(seq);
    this.allowance = Math.min(this.allowance + ROWS_PER_LOOK_UP, MAX_ROWS);
    if (this.allowance < PAGE_ROWS || this.pages.has(page)) return;
    this.allowance -= PAGE_ROWS;
    if (this.pages.size === MAX_PAGES) this.dropOldestPage();
    const rows = new Map<number, Columns>();
    for (const row of this.database.rows(SELECT_PAGE, page * PAGE_ROWS)) {
      const [rowSeq, , id] = row;
      rows.set(rowSeq as number, row);
      if (typeof id === 'string') this.seqs.set(id, rowSeq as number);
    }
    this.pages.set(page, rows);
  }

  /** Must be called for each outcome that is deleted. */
  forget(seq: number): void {
    const [, , id] = this.row(seq) ?? [];
    this.seqs.delete(id);
    this.pages.get(pageOf(seq))?.delete(seq);
  }

  private dropOldestPage(): void {
    const [page, rows] = this.pages.entries().next().value as [number, Map<number, Columns>];
    for (const [, , id] of rows.values()) this.seqs.delete(id);
    this.pages.delete(page);
  }
}
