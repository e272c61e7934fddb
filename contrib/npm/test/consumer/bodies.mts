// Right and wrong bodies for every route. openapi.d.mts is generated from a running node.
import type { paths } from './openapi.mjs';

type Json<T> = T extends { content: { 'application/json': infer Body } } ? Body : never;
type Post = { [P in keyof paths]: paths[P] extends { post: { requestBody: unknown } } ? P : never }[keyof paths];

declare function post<P extends Post>(path: P): (body: Json<paths[P]['post']['requestBody']>) => void;
declare function put(body: Json<paths['/v1/overrides/{policy}/{key}']['put']['requestBody']>): void;

const policy = 'api';
const key = 'user:42';
const cidr = '10.0.0.0/8';
const attributes = { ip: '203.0.113.9', headers: { 'X-Api-Key': 'k' }, plan: 'pro', seats: 3, trial: false };
const limit = { algorithm: 'token_bucket', rate: '5/s' } as const;
const slots = { algorithm: 'concurrency', count: 2 } as const;
const limits = [{ rate: '5/s' }];

const check = post('/v1/check');
check({ policy, key });
check({ policy }); // a policy with a global key
check({ policy, key, cost: 3, peek: true });
check({ policy, key, costs: { tokens: 700 }, receipt: true, peek: false });
check({ policy, attributes });
check({ attributes, key });
check({ attributes: {} });
check({ attributes: { path: '/', query: { q: 'a' }, headers: { a: 'b' }, cookies: { c: 'd' }, plan: 'pro' } });
check({ key, limit });
check({ key, limit: '5/min' });
check({ key, limit: { name: 'password reset', rate: '5/min, 20/day', burst: 2 } });
check({ key, limit: { count: 5, period: '1m', unit: 'tokens' } });
check({ key, limit: { name: 'mail', algorithm: 'leaky_bucket', count: 5, period: '1m', burst: 2, unit: 'bytes' } });
check({ key, limit: { algorithm: 'quota', rate: '5/month', align: 'calendar', timezone: 'Asia/Tokyo', anchor: 5, durable: false } });
check({ key, limit: { algorithm: 'sliding_log', rate: '5/s' } });
check({ key, limit: { algorithm: 'concurrency', count: 2, ttl: '5s' } });
// @ts-expect-error nothing to check
check({});
// @ts-expect-error a key alone
check({ key });
// @ts-expect-error wrong type
check({ policy, key: 42 });
// @ts-expect-error wrong type
check({ policy, key, cost: '1' });
// @ts-expect-error wrong type
check({ policy, key, costs: { tokens: '1' } });
// @ts-expect-error unknown field
check({ policy, key, kost: 1 });
// @ts-expect-error a field of another route
check({ policy, key, ttl_ms: 1 });
// @ts-expect-error a policy and an inline limit
check({ policy, key, limit });
// @ts-expect-error attributes and an inline limit
check({ attributes, key, limit });
// @ts-expect-error an inline limit without a key
check({ limit });
// @ts-expect-error cost and costs
check({ policy, key, cost: 1, costs: { tokens: 1 } });
// @ts-expect-error peek and receipt
check({ policy, key, peek: true, receipt: true });
// @ts-expect-error wrong type
check({ attributes: { ip: 5 } });
// @ts-expect-error wrong type
check({ attributes: { headers: 'a' } });
// @ts-expect-error wrong type
check({ attributes: { headers: { a: 5 } } });
// @ts-expect-error wrong type
check({ attributes: { plan: [5] } });
// @ts-expect-error no algorithm that has windows
check({ key, limit: { rate: '5/day', timezone: 'Asia/Tokyo' } });
// @ts-expect-error unknown algorithm
check({ key, limit: { algorithm: 'bucket', rate: '5/s' } });
// @ts-expect-error no rate
check({ key, limit: { algorithm: 'token_bucket' } });
// @ts-expect-error no period
check({ key, limit: { algorithm: 'token_bucket', count: 5 } });
// @ts-expect-error a rate and a count
check({ key, limit: { algorithm: 'token_bucket', rate: '5/s', count: 5 } });
// @ts-expect-error unknown field
check({ key, limit: { algorithm: 'token_bucket', rate: '5/s', brust: 5 } });
// @ts-expect-error a field of another algorithm
check({ key, limit: { algorithm: 'fixed_window', rate: '5/s', burst: 5 } });
// @ts-expect-error slots have no rate
check({ key, limit: { algorithm: 'concurrency', rate: '5/s' } });
// @ts-expect-error only a policy can be durable
check({ key, limit: { algorithm: 'quota', rate: '5/day', durable: true } });

const batch = post('/v1/check/batch');
batch({ checks: [{ policy, key }, { attributes }, { key, limit }] });
// @ts-expect-error no checks
batch({});
// @ts-expect-error a wrong check
batch({ checks: [{ policy, key, limit }] });
// @ts-expect-error unknown field
batch({ checks: [{ policy, key, kost: 1 }] });

const settle = post('/v1/settle');
settle({ receipt: 'r', cost: 0 });
settle({ receipt: 'r', costs: { tokens: 5 } });
// @ts-expect-error no cost
settle({ receipt: 'r' });
// @ts-expect-error no receipt
settle({ cost: 1 });
// @ts-expect-error cost and costs
settle({ receipt: 'r', cost: 1, costs: { tokens: 5 } });
// @ts-expect-error unknown field
settle({ receipt: 'r', cost: 1, policy });

const acquire = post('/v1/acquire');
acquire({ policy, key });
acquire({ attributes, cost: 0, receipt: true, ttl_ms: 5000 });
acquire({ key, limit: slots });
// @ts-expect-error a policy and an inline limit
acquire({ policy, key, limit: slots });
// @ts-expect-error the limit has no slots
acquire({ key, limit });
// @ts-expect-error wrong type
acquire({ policy, key, ttl_ms: '5s' });
// @ts-expect-error unknown field
acquire({ policy, key, peek: true });

const renew = post('/v1/renew');
renew({ lease: 'l' });
renew({ lease: 'l', ttl_ms: 5000 });
// @ts-expect-error no lease
renew({ ttl_ms: 5000 });

const release = post('/v1/release');
release({ lease: 'l' });
// @ts-expect-error unknown field
release({ lease: 'l', ttl_ms: 5000 });

const peek = post('/v1/peek');
peek({ policy, key, tier: 'pro' });
peek({ policy, attributes });
// @ts-expect-error no target
peek({ policy });
// @ts-expect-error two targets
peek({ policy, key, attributes });
// @ts-expect-error the attributes select the tier
peek({ policy, attributes, tier: 'pro' });

const reset = post('/v1/reset');
reset({ policy, key });
reset({ policy, attributes, all: false });
reset({ policy, all: true });
// @ts-expect-error no policy
reset({ key });
// @ts-expect-error no target
reset({ policy, all: false });
// @ts-expect-error two targets
reset({ policy, key, all: true });

put({ limits, expires_in: '24h' });
put({ limits: [{ name: 'slots', count: 3 }, { name: 'day', count: 5, period: 'day' }] });
put({ unlimited: true, blocked: false });
put({ blocked: true, limits: [] });
// @ts-expect-error no effect
put({ expires_in: '24h' });
// @ts-expect-error two effects
put({ unlimited: true, blocked: true });
// @ts-expect-error two effects
put({ limits, blocked: true });
// @ts-expect-error wrong type
put({ blocked: true, expires_in: 24 });
// @ts-expect-error unknown field
put({ blocked: true, key });
// @ts-expect-error unknown field
put({ limits: [{ rate: '5/s', brust: 5 }] });

const set = post('/v1/overrides/set');
set({ policy, key, limits });
set({ policy, attributes, unlimited: true });
set({ policy, cidr, blocked: true, expires_in: '1h' });
// @ts-expect-error no effect
set({ policy, key });
// @ts-expect-error no target
set({ policy, blocked: true });
// @ts-expect-error two targets
set({ policy, key, cidr, blocked: true });

for (const call of [post('/v1/overrides/get'), post('/v1/overrides/remove')]) {
  call({ policy, key });
  call({ policy, attributes });
  call({ policy, cidr });
  // @ts-expect-error no target
  call({ policy });
  // @ts-expect-error two targets
  call({ policy, attributes, cidr });
  // @ts-expect-error unknown field
  call({ policy, key, blocked: true });
}

// Responses are typed too.
declare const decision: Json<paths['/v1/check']['post']['responses'][429]>;
declare const listed: Json<paths['/v1/policies']['get']['responses'][200]>;
export const wait: number = decision.retry_after_ms;
export const counts: number[] = listed.policies.flatMap((p) => p.limits.map((l) => l.count));
// @ts-expect-error a receipt is optional
export const receipt: string = decision.receipt;
