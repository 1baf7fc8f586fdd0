// A small client of TypeScript's language server, which editors use. The compiler's API has no hovers.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { ROOT } from './programs.js';

interface Message {
  readonly id?: number | string;
  readonly method?: string;
  readonly result?: { readonly contents: { readonly value: string } } | null;
  readonly error?: { readonly message: string };
}

/** Yields the messages of a stream. Each follows a header that gives its length in bytes. */
async function* messagesOf(stream: AsyncIterable<Buffer>): AsyncGenerator<Message> {
  let unread = Buffer.alloc(0);
  for await (const chunk of stream) {
    unread = Buffer.concat([unread, chunk]);
    for (;;) {
      const header = /^Content-Length: (\d+)\r\n\r\n/.exec(unread.toString('latin1', 0, 40));
      const end = header ? header[0].length + Number(header[1]) : Number.POSITIVE_INFINITY;
      if (end > unread.length) break;
      yield JSON.parse(unread.toString('utf8', header?.[0].length, end));
      unread = unread.subarray(end);
    }
  }
}

/** Opens a file that exists only in memory, and returns the hover at the last use of each name, as Markdown. */
export async function hoversIn(file: URL, text: string, names: readonly string[]): Promise<Map<string, string>> {
  const tsc = join(ROOT, 'node_modules/typescript/bin/tsc');
  const server = spawn(process.execPath, [tsc, '--lsp', '--stdio'], { stdio: ['pipe', 'pipe', 'ignore'] });
  const exited = once(server, 'exit');
  const messages = messagesOf(server.stdout);

  function send(message: object): void {
    const body = JSON.stringify({ jsonrpc: '2.0', ...message });
    server.stdin.write(`Content-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`);
  }

  let lastId = 0;
  async function request(method: string, params: object): Promise<Message['result']> {
    send({ id: ++lastId, method, params });
    for (;;) {
      const { done, value } = await messages.next();
      if (done || value.error) throw new Error(`${method} failed: ${value?.error?.message ?? 'the server has ended'}`);
      if (!value.method) return value.result;
      // The server waits for an answer to each request of its own.
      if (value.id !== undefined) send({ id: value.id, result: null });
    }
  }

  try {
    const capabilities = { textDocument: { hover: { contentFormat: ['markdown'] } } };
    await request('initialize', { processId: process.pid, rootUri: null, capabilities });
    send({ method: 'initialized', params: {} });
    const uri = file.href;
    send({
      method: 'textDocument/didOpen',
      params: { textDocument: { uri, languageId: 'typescript', version: 1, text } },
    });
    const hovers = new Map<string, string>();
    for (const name of names) {
      const lines = text.slice(0, text.lastIndexOf(name)).split('\n');
      const position = { line: lines.length - 1, character: lines.at(-1)?.length };
      const hover = await request('textDocument/hover', { textDocument: { uri }, position });
      if (!hover) throw new Error(`${name} has no hover`);
      hovers.set(name, hover.contents.value);
    }
    return hovers;
  } finally {
    // The server ends with its input.
    server.stdin.end();
    await Array.fromAsync(messages);
    await exited;
  }
}
