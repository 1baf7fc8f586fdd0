import { nkeys } from '@nats-io/transport-node';

type KeyPair = ReturnType<typeof nkeys.createUser>;

const base64url = (data: string | Uint8Array): string => Buffer.from(data).toString('base64url');

/** Returns a JWT in which `issuer` grants `subject` the claims in `nats`. */
function jwtOf(issuer: KeyPair, subject: KeyPair, nats: object): string {
  const claims = { iss: issuer.getPublicKey(), sub: subject.getPublicKey(), nats: { ...nats, version: 2 } };
  const signed = [{ typ: 'JWT', alg: 'ed25519-nkey' }, claims].map((part) => base64url(JSON.stringify(part))).join('.');
  return `${signed}.${base64url(issuer.sign(Buffer.from(signed)))}`;
}

/** Generates an operator with one account. `config` is for its server, and `createUser` issues a credentials file. */
export function createOperator() {
  const [operator, system, account] = [nkeys.createOperator(), nkeys.createAccount(), nkeys.createAccount()];
  const unlimited = { subs: -1, data: -1, payload: -1 };
  const limits = { ...unlimited, conn: -1, disk_storage: -1, streams: -1, consumer: -1 };
  return {
    config: `operator: ${jwtOf(operator, operator, { type: 'operator' })}
      system_account: ${system.getPublicKey()}
      resolver: MEMORY
      resolver_preload {
        ${system.getPublicKey()}: ${jwtOf(operator, system, { type: 'account' })}
        ${account.getPublicKey()}: ${jwtOf(operator, account, { type: 'account', limits })}
      }`,
    createUser() {
      const user = nkeys.createUser();
      const block = (title: string, text: string) => `-----BEGIN ${title}-----\n${text}\n------END ${title}------\n`;
      const jwt = jwtOf(account, user, { type: 'user', ...unlimited });
      const seed = Buffer.from(user.getSeed()).toString();
      return {
        id: user.getPublicKey(),
        seed,
        creds: `${block('NATS USER JWT', jwt)}\n${block('USER NKEY SEED', seed)}`,
      };
    },
  };
}
