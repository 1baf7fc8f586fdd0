import { Parser } from 'htmlparser2';
import { exposeSolver } from 'rearguard/worker';

export default exposeSolver(async (url: string, { signal }) => {
  const response = await fetch(url, { signal, redirect: 'manual' });
  if (response.status >= 500) throw new Error(`status ${response.status}`);

  const links: string[] = [];
  function add(href?: string | null) {
    if (!href || !URL.canParse(href, url)) return;
    const link = new URL(href, url);
    link.hash = '';
    if (link.origin === new URL(url).origin) links.push(link.href);
  }
  add(response.headers.get('location'));
  const parser = new Parser({ onopentag: (name, { href }) => name === 'a' && add(href) });
  parser.end(await response.text());
  return { url, status: response.status, links };
});
