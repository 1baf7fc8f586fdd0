import { expect, test } from 'vitest';
import { usePage } from '../support/page.js';

const openPage = usePage<typeof import('./plain-module/page.js')>('plain-module');

test('on a local server, the production build reports a plain module before startTimeout', async () => {
  const page = await openPage();
  await expect(page.call('run', 'factory')).rejects.toThrow('export default exposeSolver(');
  await expect(page.call('run', 'URL')).rejects.toThrow('export default exposeSolver(');
});
