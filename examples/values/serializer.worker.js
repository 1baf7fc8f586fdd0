import { expose, registerSerializer } from 'threads/worker';

registerSerializer({
  serialize: (value, next) => (value instanceof URL ? { href: value.href } : next(value)),
  deserialize: (message, next) => next(message),
});

expose((path) => new URL(path, 'https://example.com'));
