import { describe, expect, it } from 'vitest';
import { checkServerVersion } from '../../../src/addons/nats/options.js';

describe('the server version', () => {
  it.each(['2.10.27', '2.10.28', '2.11.0', '2.15.1', '3.0.0', 'v2.12.1-beta'])('is accepted if it is %s', (version) => {
    expect(() => checkServerVersion(version, 'here')).not.toThrow();
  });

  it.each(['2.9.10', '2.10.26', '1.99.99', '', 'what'])('is rejected if it is %j', (version) => {
    expect(() => checkServerVersion(version, '10.0.0.1:4222')).toThrow(
      `nats-server ${version} at 10.0.0.1:4222 is too old`,
    );
  });
});
