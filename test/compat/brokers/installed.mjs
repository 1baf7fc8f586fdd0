// Finds Debian's server binaries that are not on the PATH. The `rabbitmq-server` on the PATH only starts the system
// service.
import { existsSync, readdirSync } from 'node:fs';

const POSTGRESQL = '/usr/lib/postgresql';

/**
 * `RABBITMQ_SERVER_BIN` selects another version, whose Erlang must be on the PATH.
 * @returns {string | undefined}
 */
export const findRabbitMq = () =>
  process.env.RABBITMQ_SERVER_BIN ?? ['/usr/lib/rabbitmq/bin/rabbitmq-server'].find(existsSync);

/**
 * The folder with `initdb` and `postgres`.
 * @returns {string | undefined}
 */
export const findPostgreSql = () =>
  (existsSync(POSTGRESQL) ? readdirSync(POSTGRESQL) : [])
    .map((version) => `${POSTGRESQL}/${version}/bin`)
    .findLast((folder) => existsSync(`${folder}/postgres`));
