// The apps of the server frameworks use their pool from the same three places, which a framework may bundle separately.

export type EntryPoint = 'page' | 'route' | 'action';

/** Asks an app about the primes below 100. Returns its sentence, or the whole response if that has none. */
export async function ask(origin: string, entryPoint: EntryPoint): Promise<string> {
  const response = await REQUESTS[entryPoint](origin);
  const body = await response.text();
  const sentence = response.ok && body.match(/-?\d+ primes, [^<"]+/)?.[0];
  return sentence || `${response.status} ${body}`;
}

const REQUESTS: Record<EntryPoint, (origin: string) => Promise<Response>> = {
  page: (origin) => fetch(`${origin}/?limit=100`),
  route: (origin) => fetch(`${origin}/primes/100`),
  action: (origin) => submitForm(`${origin}/count`, { limit: '100' }),
};

/** Submits the form of a page, as a browser without JavaScript does. */
async function submitForm(page: string, values: Record<string, string>): Promise<Response> {
  const html = await (await fetch(page)).text();
  const body = new FormData();
  // Next.js identifies the action by hidden fields.
  for (const [input] of html.matchAll(/<input type="hidden"[^>]*>/g)) {
    body.set(attributeOf(input, 'name'), attributeOf(input, 'value'));
  }
  for (const [name, value] of Object.entries(values)) body.set(name, value);
  const url = new URL(attributeOf(html.match(/<form[^>]*>/)?.[0] ?? '', 'action'), page);
  const headers = { accept: 'text/html', origin: url.origin, 'x-forwarded-proto': 'http' };
  return fetch(url, { method: 'POST', headers, body });
}

const attributeOf = (tag: string, name: string): string =>
  tag.match(` ${name}="([^"]*)"`)?.[1]?.replaceAll('&quot;', '"') ?? '';
