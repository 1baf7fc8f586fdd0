// `#opentelemetry` in Node, which says what to install if the package is missing. Bundlers and browsers load the
// package itself.

import type * as Api from '@opentelemetry/api';
import { requirePackage } from '../require-package.js';

const api = requirePackage('rearguard/otel', '@opentelemetry/api') as typeof Api;

export const context: typeof Api.context = api.context;
export const metrics: typeof Api.metrics = api.metrics;
export const propagation: typeof Api.propagation = api.propagation;
export const ROOT_CONTEXT: typeof Api.ROOT_CONTEXT = api.ROOT_CONTEXT;
export const SpanStatusCode: typeof Api.SpanStatusCode = api.SpanStatusCode;
export const trace: typeof Api.trace = api.trace;
