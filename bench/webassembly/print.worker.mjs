import { exposeSolver } from '../../dist/node/worker.js';

let python;

export default exposeSolver((code) => python.runPython(code), {
  async setup({ hasStdout }) {
    const { loadPyodide } = await import('pyodide');
    python = await loadPyodide(hasStdout ? { stdout: console.log, stderr: console.error } : {});
  },
});
