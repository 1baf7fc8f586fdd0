import { readFileSync } from 'node:fs';
import { DISK, type Disk } from '../../src/addons/journal/journal-file.js';

/** What happens to the part of a file that the disk did not have when the power went. */
export type Damage = 'missing' | 'zeros' | 'partly there';

/** A disk that can lose its power: then it has only what was synced. */
export class FragileDisk implements Disk {
  readonly closeSync = DISK.closeSync;
  readonly existsSync = DISK.existsSync;
  readonly fsyncSync = DISK.fsyncSync;
  readonly fstatSync = DISK.fstatSync;
  readonly ftruncateSync = DISK.ftruncateSync;
  readonly openSync = DISK.openSync;
  readonly readSync = DISK.readSync;
  readonly renameSync = DISK.renameSync;
  /** How many bytes fit on the disk. */
  capacity = Number.POSITIVE_INFINITY;
  /** Number of bytes that the disk has for sure. */
  private synced = 0;

  readonly writeSync: Disk['writeSync'] = (file, bytes, offset, length, position) => {
    const room = this.capacity - position;
    if (room <= 0) throw Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' });
    return DISK.writeSync(file, bytes, offset, Math.min(length, room), position);
  };

  readonly fdatasync: Disk['fdatasync'] = (file, done) => {
    const { size } = DISK.fstatSync(file);
    DISK.fdatasync(file, (error) => {
      this.synced = size;
      done(error);
    });
  };

  /** Returns what is in a file after a power loss. */
  afterPowerLoss(path: string, damage: Damage): Buffer {
    const bytes = readFileSync(path);
    if (damage === 'missing') return bytes.subarray(0, this.synced);
    const end = damage === 'zeros' ? bytes.length : Math.min(bytes.length, this.synced + 30);
    return Buffer.from(bytes.fill(0, this.synced, end));
  }
}
