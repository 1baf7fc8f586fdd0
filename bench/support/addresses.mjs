// The options that connect a client to a server on this machine.

/** The name of the queue or the service. */
export const name = 'bench';

export const natsAt = (port) => ({ connection: `nats://127.0.0.1:${port}`, name });
export const redisAt = (port) => ({ connection: { host: '127.0.0.1', port } });
