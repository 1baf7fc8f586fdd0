import { once } from 'node:events';
import http from 'node:http';
import http2 from 'node:http2';
import type { AddressInfo, Server } from 'node:net';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { lastValueFrom } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';

async function failOn(scheduler: Readable): Promise<void> {
  const worker = inlineWorker(() => Promise.reject(new Error('refused')));
  await expect(lastValueFrom(workerPool({ scheduler, worker, size: 1 }))).rejects.toThrow('refused');
}

async function listen(server: Server): Promise<string> {
  server.on('connection', (socket) => onTestFinished(() => void socket.destroy()));
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function postOverHttp2(server: Server): Promise<http2.ClientHttp2Stream> {
  const session = http2.connect(await listen(server)).on('error', () => {});
  onTestFinished(() => session.destroy());
  const call = session.request({ ':method': 'POST' });
  call.write('part');
  return call;
}

describe('a run that fails before the end of its stream', () => {
  it('destroys the stream with an AbortError', async () => {
    const stream = new Readable({ read() {} });
    stream.push('part');
    await failOn(stream);
    expect(stream.errored).toMatchObject({ name: 'AbortError', code: 'ABORT_ERR' });
  });

  it('lets an HTTP/1 server answer the upload', async () => {
    const server = http.createServer();
    const upload = http.request(await listen(server), { method: 'POST' });
    const answer = once(upload, 'response').then(([response]) => text(response), String);
    upload.write('part');
    const [request, response] = await once(server, 'request');
    await failOn(request);
    response.writeHead(400, { connection: 'close' }).end(`refused ${request.socket.remoteAddress}`);
    expect(await answer).toBe('refused 127.0.0.1');
  });

  it('leaves an HTTP/1 connection ready for the next request', async () => {
    const server = http.createServer({ keepAliveTimeout: 0 }, async (request, response) => {
      await failOn(request);
      response.writeHead(400).end('refused');
    });
    const url = await listen(server);
    const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
    for (const body of [Buffer.alloc(2 ** 24), 'next']) {
      const [response] = await once(http.request(url, { method: 'POST', agent }).end(body), 'response');
      expect(await text(response)).toBe('refused');
    }
  });

  it('closes an HTTP/1 download without an error on its request', async () => {
    const download = http.get(await listen(http.createServer((_, response) => response.write('part'))));
    const [response] = await once(download, 'response');
    await Promise.all([once(download, 'close'), failOn(response)]);
    expect(response.socket.destroyed).toBe(true);
  });

  it('lets an HTTP/2 server answer through the compatibility API', async () => {
    const server = http2.createServer();
    const call = await postOverHttp2(server);
    const [request, response] = await once(server, 'request');
    await failOn(request);
    response.writeHead(400).end();
    expect(await once(call, 'response')).toContainEqual(expect.objectContaining({ ':status': 400 }));
  });

  it.each(['server', 'client'])('resets the HTTP/2 stream of a %s', async (side) => {
    const server = http2.createServer();
    const call = await postOverHttp2(server);
    const [stream] = await once(server, 'stream');
    stream.respond();
    stream.write('part');
    const [own, peer] = side === 'server' ? [stream, call] : [call, stream];
    const ended = once(peer.resume(), 'close').catch((error) => error);
    await failOn(own);
    expect(await ended).toMatchObject({ code: 'ERR_HTTP2_STREAM_ERROR' });
  });
});
