import type * as Api from '@opentelemetry/api';
import { requirePackage } from '../require-package.js';

// Node loads this module for `#opentelemetry`. Bundlers and browsers load the package itself.
const api = requirePackage('rearguard/otel', '@opentelemetry/api') as typeof Api;

export const context: typeof Api.context = api.context;
export const metrics: typeof Api.metrics = api.metrics;
export const propagation: typeof Api.propagation = api.propagation;
export const ROOT_CONTEXT: typeof Api.ROOT_CONTEXT = api.ROOT_CONTEXT;
export const SpanStatusCode: typeof Api.SpanStatusCode = api.SpanStatusCode;
export const trace: typeof Api.trace = api.trace;
