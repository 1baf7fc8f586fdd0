import { relative } from 'node:path';
import cliTruncate from 'cli-truncate';
import type { Colors } from 'picocolors/types.js';
import type { Stage } from './stage.js';
import { type Column, table } from './table.js';
import { type Tally, wasted } from './tally.js';
import { count, duration, number, percent, printable, size, speed } from './units.js';
import type { WalkNotes } from './walk.js';

/** The results of a completed or interrupted scan. */
export interface Scan {
  readonly root: string;
  readonly interrupted: boolean;
  readonly elapsedMs: number;
  readonly notes: WalkNotes;
  readonly tally: Tally;
  readonly stages: readonly Stage[];
}

export const isConsistent = ({ stages }: Scan): boolean => stages.every(({ counts }) => counts.broken.length === 0);

export interface Page {
  readonly width: number;
  /** Rows in a table. */
  readonly top: number;
  readonly colors: Colors;
}

/** The whole report, section by section. */
export function report(scan: Scan, page: Page): string {
  const sections = [
    headline(scan, page),
    duplicates(scan, page),
    types(scan, page),
    unreadable(scan, page),
    members(scan, page),
    taskCounts(scan, page),
  ];
  return `${sections.filter((section) => section !== '').join('\n\n')}\n`;
}

function headline({ root, interrupted, elapsedMs, notes, tally }: Scan, { width, colors }: Page): string {
  const begin = interrupted ? 'Interrupted scan of ' : 'Scan of ';
  const name = cliTruncate(printable(root), Math.max(width - begin.length, 20), { position: 'start' });
  const facts = [
    count(tally.files, 'file'),
    size(tally.bytes),
    count(notes.folders, 'folder'),
    `${duration(elapsedMs)} (${speed(tally.bytes, elapsedMs)})`,
  ];
  const skipped = [
    notes.symbolicLinks > 0 ? count(notes.symbolicLinks, 'symbolic link') : '',
    notes.specialFiles > 0 ? count(notes.specialFiles, 'special file') : '',
  ].filter((text) => text !== '');
  const lines = [colors.bold(begin + name), facts.join(' · ')];
  if (interrupted) lines.push(colors.yellow('Stopped early: these results are partial. Use --resume to continue.'));
  if (skipped.length > 0) lines.push(colors.dim(`${skipped.join(' and ')} not followed or read`));
  return lines.join('\n');
}

function duplicates({ root, tally }: Scan, { width, top, colors }: Page): string {
  const groups = tally.duplicates();
  if (groups.length === 0) return `${colors.bold('Duplicates')}  none`;
  const all = groups.reduce((sum, group) => sum + wasted(group), 0);
  const facts = `${count(groups.length, 'group')}, ${size(all)} wasted (${percent(all, tally.bytes)})`;
  const rows = groups
    .slice(0, top)
    .map((group) => [size(wasted(group)), number(group.copies), size(group.bytes), relative(root, group.path)]);
  return section('Duplicates', facts, table(DUPLICATES, rows, width, colors), groups.length - top, colors);
}

const DUPLICATES: readonly Column[] = [
  { heading: 'wasted', holds: 'numbers' },
  { heading: 'copies', holds: 'numbers' },
  { heading: 'each', holds: 'numbers' },
  { heading: 'one of them', holds: 'words' },
];

function types({ tally }: Scan, { width, top, colors }: Page): string {
  const sums = tally.types();
  if (sums.length === 0) return '';
  const change = saved(tally);
  const verb = change < 0 ? 'add' : 'save';
  const facts = `${count(sums.length, 'type')}, gzip would ${verb} ${percent(Math.abs(change), tally.bytes)}`;
  const rows = sums
    .slice(0, top)
    .map((sum) => [
      size(sum.bytes),
      percent(sum.bytes, tally.bytes),
      number(sum.files),
      size(sum.gzippedBytes),
      percent(saved(sum), sum.bytes),
      sum.type,
    ]);
  return section('File types', facts, table(TYPES, rows, width, colors), sums.length - top, colors);
}

const TYPES: readonly Column[] = [
  { heading: 'bytes', holds: 'numbers' },
  { heading: 'of all', holds: 'numbers' },
  { heading: 'files', holds: 'numbers' },
  { heading: 'gzipped', holds: 'numbers' },
  { heading: 'saved', holds: 'numbers' },
  { heading: 'type', holds: 'words' },
];

const saved = ({ bytes, gzippedBytes }: { bytes: number; gzippedBytes: number }): number => bytes - gzippedBytes;

function unreadable({ root, notes, stages }: Scan, { width, top, colors }: Page): string {
  const all = [...notes.unreadableFolders, ...stages.flatMap(({ unread }) => unread)];
  if (all.length === 0) return '';
  const rows = all
    .slice(0, top)
    .map(({ path, error }) => [cliTruncate(printable(reason(error)), 30), relative(root, path) || '.']);
  return section('Unreadable', number(all.length), table(UNREADABLE, rows, width, colors), all.length - top, colors);
}

/** `no such file or directory` rather than `ENOENT: no such file or directory, open '/a/very/long/path'` */
function reason(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  return /^E[A-Z0-9]+: ([^,]+)/.exec(message)?.[1] ?? message;
}

const UNREADABLE: readonly Column[] = [
  { heading: 'why', holds: 'words' },
  { heading: 'path', holds: 'words' },
];

/** Lists the scheduler and the workers of each pool, with their tasks and their last state. */
function members({ stages, elapsedMs }: Scan, { width, colors }: Page): string {
  const rows = stages.flatMap(({ name, status, quorum }) =>
    [...quorum.members]
      .sort((a, b) => Number(b.kind === 'scheduler') - Number(a.kind === 'scheduler'))
      .map(({ id, state }) => {
        const worker = status.workers.find((each) => id === `worker-${each.id}`);
        if (!worker) return [name, id, number(status.pulled), '', state];
        return [name, id, number(worker.tasks), percent(worker.busyTime, elapsedMs), state];
      }),
  );
  const facts = stages.every(({ quorum }) => quorum.allStopped) ? 'all stopped' : 'NOT all stopped';
  return section('Quorum', facts, table(MEMBERS, rows, width, colors), 0, colors);
}

const MEMBERS: readonly Column[] = [
  { heading: 'pool', holds: 'words' },
  { heading: 'member', holds: 'words' },
  { heading: 'tasks', holds: 'numbers' },
  { heading: 'busy', holds: 'numbers' },
  { heading: 'state', holds: 'words' },
];

function taskCounts(scan: Scan, { colors }: Page): string {
  const verdict = isConsistent(scan) ? colors.green('add up') : colors.red('DO NOT ADD UP');
  const lines = scan.stages.flatMap(({ name, counts }) => [
    `${name}  ${counts.equation}`,
    ...counts.broken.map(colors.red),
  ]);
  return section('Task counts', verdict, lines.map((line) => `  ${line}`).join('\n'), 0, colors);
}

function section(title: string, facts: string, body: string, more: number, colors: Colors): string {
  const lines = [`${colors.bold(title)}  ${facts}`, body];
  if (more > 0) lines.push(colors.dim(`  … and ${number(more)} more`));
  return lines.join('\n');
}
