import { get } from 'node:http';
import { text } from 'node:stream/consumers';

export interface Answer {
  readonly status: number | undefined;
  readonly body: string;
}

export interface Request {
  /** The request has been sent. */
  readonly sent: Promise<unknown>;
  readonly answer: Promise<Answer>;
}

/** Sends a request on a dedicated connection, which closes after the response. */
export function sendRequest(url: string): Request {
  const request = get(url, { agent: false });
  return {
    sent: new Promise((resolve) => request.once('finish', resolve)),
    answer: new Promise((resolve, reject) => {
      request.once('error', reject);
      request.once('response', (response) => {
        text(response).then((body) => resolve({ status: response.statusCode, body }), reject);
      });
    }),
  };
}
