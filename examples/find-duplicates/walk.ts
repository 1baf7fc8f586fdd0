import { opendir } from 'node:fs/promises';
import { join } from 'node:path';

/** Statistics collected during a directory walk. */
export interface WalkNotes {
  files: number;
  folders: number;
  symbolicLinks: number;
  /** Sockets, pipes, devices. */
  specialFiles: number;
  readonly unreadableFolders: { readonly path: string; readonly error: unknown }[];
}

export const newNotes = (): WalkNotes => ({
  files: 0,
  folders: 0,
  symbolicLinks: 0,
  specialFiles: 0,
  unreadableFolders: [],
});

/** The scheduler (task source): lazily yields every file under `root`. Symbolic links are counted but not followed. */
export async function* walk(root: string, notes: WalkNotes): AsyncGenerator<string> {
  const folders = [root];
  for (let folder = folders.pop(); folder !== undefined; folder = folders.pop()) {
    try {
      const entries = await opendir(folder, { bufferSize: 256 });
      notes.folders++;
      for await (const entry of entries) {
        const path = join(folder, entry.name);
        if (entry.isDirectory()) folders.push(path);
        else if (entry.isSymbolicLink()) notes.symbolicLinks++;
        else if (entry.isFile()) {
          notes.files++;
          yield path;
        } else notes.specialFiles++;
      }
    } catch (error) {
      notes.unreadableFolders.push({ path: folder, error });
    }
  }
}
