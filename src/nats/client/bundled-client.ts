// Bundlers load this module for `#nats-client`, so that they include the package.
export { connect, createInbox, credsAuthenticator, headers, nuid } from '@nats-io/transport-node';
