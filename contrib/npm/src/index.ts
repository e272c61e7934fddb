export { admissionOf, type Admission } from './admission.js';
export { Client, type ClientOptions, type FailureMode } from './client.js';
export { MurmurateError, RefusedError, UnavailableError } from './errors.js';
export { expressMiddleware } from './express.js';
export { fastifyHook } from './fastify.js';
export { fetchHandler, type FetchOptions } from './fetch.js';
export type { MiddlewareOptions } from './gate.js';
export { MurmurateStore, type HitCount, type StoreOptions } from './store.js';
export type * from './types.js';
