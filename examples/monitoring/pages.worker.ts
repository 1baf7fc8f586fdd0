import { exposeSolver } from 'rearguard/worker';

export default exposeSolver((pages: number, { reportProgress }) => {
  for (let page = 1; page <= pages; page++) reportProgress(page / pages);
  return `${pages} pages`;
});
