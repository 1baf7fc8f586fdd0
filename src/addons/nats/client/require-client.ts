// Loads the packages of the NATS client, which are optional.

import { requirePackage } from '../../require-package.js';

const PACKAGES = ['@nats-io/transport-node', '@nats-io/jetstream', '@nats-io/obj'] as const;

/** Loads a package of the NATS client. If it is missing, the error names all of them. */
export const requireClient = (name: (typeof PACKAGES)[number]): unknown =>
  requirePackage('rearguard/nats', name, PACKAGES);
