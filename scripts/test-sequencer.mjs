import { createHash } from 'node:crypto';
import { BaseSequencer } from 'vitest/node';

/**
 * Runs the projects in the order of the configuration, and the files of each in a random order that the seed decides.
 * Vitest's own shuffle mixes the projects. Files then cannot share a process, and the longest one may start last.
 */
export class ProjectSequencer extends BaseSequencer {
  async sort(files) {
    const { projects, config } = this.ctx;
    const rank = ({ project }) => projects.indexOf(project);
    const lot = ({ moduleId }) =>
      createHash('sha256')
        .update(`${config.sequence.seed} ${moduleId.slice(config.root.length)}`)
        .digest();
    return files.toSorted((a, b) => rank(a) - rank(b) || lot(a).compare(lot(b)));
  }
}
