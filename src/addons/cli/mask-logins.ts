// Keeps passwords out of the messages on stderr. A misplaced login is taken for a command, a name or a path, which
// messages quote. Node and the pool write some of those messages, so the arguments are looked up in the finished text.

import { dirname, normalize } from 'node:path';
import { pathToFileURL } from 'node:url';

/** The drive letter of a path, also as the value in `--flag=value`. */
const DRIVE = /^(--[\w-]+=)?[a-z]:[/\\]/i;
/** Captures from the first `:` to the last `@`. In the URL of a NATS server, it starts at the scheme's last slash. */
const LOGIN = /(?:\b(?:nats|tls):[/\\]*(?=[/\\])|(?=:))(.+@)/is;
/** A message that shortens a value keeps at most this many characters. */
const MAX_CUT = 200;

/** Listed only once, because `queue add` prints a message for every invalid line. */
let knownForms: readonly string[] | undefined;

/** Wherever `text` quotes an argument of the command, leaves out what lies between its first `:` and its last `@`. */
export function withoutLogins(text: string): string {
  // One form may contain another, so the longest goes first. Each keeps only the delimiters at its ends.
  knownForms ??= process.argv
    .slice(2)
    .flatMap((arg) => {
      const login = LOGIN.exec(arg.replace(DRIVE, ''))?.[1];
      return login ? formsOf(login) : [];
    })
    .sort((a, b) => b.length - a.length);
  return knownForms.reduce((masked, form) => masked.replaceAll(form, `${form[0]}${form.at(-1)}`), text);
}

/** Lists how a login can appear in a message: as given, as JSON, in a path or in a URL, and each of these cut short. */
function formsOf(login: string): string[] {
  const path = normalize(login);
  // The prefix keeps the working directory out of the URL.
  const inUrl = pathToFileURL(`/-${login}`).href.replace(/.*?\/-/, '');
  const forms = [login, JSON.stringify(login).slice(1, -1), path, inUrl].flatMap((form) => [
    form,
    ...Array.from({ length: Math.min(form.length, MAX_CUT) }, (_, end) => `${form.slice(0, end + 1)}…`),
  ]);
  // If a password contains a slash, its start is taken for a folder, which a journal asks the user to create.
  return [...forms, `${dirname(path)} `];
}
