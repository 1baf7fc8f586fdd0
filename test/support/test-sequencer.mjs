import { createHash } from 'node:crypto';
import { BaseSequencer } from 'vitest/node';

/**
 * Runs the projects in the order of the configuration, and the files of each in a random order that the seed decides.
 * Vitest's own shuffle mixes the projects. Files then cannot share a process, and the longest one may start last.
 */
export class ProjectSequencer extends BaseSequencer {
  async sort(files) {
    const { projects, config } = this.ctx;
    // These folders hold short tests. At the end, they keep the cores busy while the last long file runs.
    const isShort = (file) => /\/test\/(options|base\/protocol|results|solver|pool\/conformance)\//.test(file);
    const rank = ({ project, moduleId }) => 2 * projects.indexOf(project) + isShort(moduleId);
    const lot = ({ moduleId }) =>
      createHash('sha256')
        .update(`${config.sequence.seed} ${moduleId.slice(config.root.length)}`)
        .digest();
    return files.toSorted((a, b) => rank(a) - rank(b) || lot(a).compare(lot(b)));
  }
}
