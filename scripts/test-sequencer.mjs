import { createHash } from 'node:crypto';
import { BaseSequencer } from 'vitest/node';

/**
 * Runs the projects in the order of the configuration, and the files of each in a random order that the seed decides.
 * Vitest's own shuffle mixes the projects. Files then cannot share a process, and the longest one may start last.
 */
export class ProjectSequencer extends BaseSequencer {
  async sort(files) {
    const { projects, config } = this.ctx;
    // Unit tests are short. At the end, they fill the processors while the last long file runs.
    const rank = ({ project, moduleId }) => 2 * projects.indexOf(project) + moduleId.includes('/test/unit/');
    const lot = ({ moduleId }) =>
      createHash('sha256')
        .update(`${config.sequence.seed} ${moduleId.slice(config.root.length)}`)
        .digest();
    return files.toSorted((a, b) => rank(a) - rank(b) || lot(a).compare(lot(b)));
  }
}
