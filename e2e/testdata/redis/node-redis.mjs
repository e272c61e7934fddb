// The calls of TestRedisClients with node-redis. It prints one line of replies per step.
import { createClient } from 'redis';

const [host, port, prefix, password] = process.argv.slice(2);
const client = await createClient({ url: `redis://${host}:${port}`, password }).connect();

const counts = [];
for (let i = 0; i < 3; i++) {
  const count = await client.incr(`${prefix}classic`);
  if (count === 1) await client.expire(`${prefix}classic`, 3600);
  counts.push(count);
}
console.log(...counts);

const [a, b, tx] = [`${prefix}a`, `${prefix}b`, `${prefix}tx`];
console.log(...(await client.multi().incrBy(a, 5).incr(b).decr(a).get(a).execAsPipeline()));
console.log(...(await client.multi().incrBy(tx, 2).expire(tx, 3600).incr(tx).exec()));

const window = { upperBound: 2, expiration: { type: 'EX', value: 3600, ENX: true } };
for (let i = 0; i < 3; i++) console.log(...(await client.increx(`${prefix}window`, window)));

console.log(...(await client.sendCommand(['CL.THROTTLE', `${prefix}cell`, '15', '30', '60'])));
await client.close();
