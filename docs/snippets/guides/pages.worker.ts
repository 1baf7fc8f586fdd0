import { exposeSolver } from 'rearguard/worker';

export default exposeSolver((pages: number, { report }) => {
  for (let page = 1; page <= pages; page++) report(page / pages);
  return `${pages} pages`;
});
