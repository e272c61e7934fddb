// The calls of TestRedisClients with ioredis. It prints one line of replies per step.
import Redis from 'ioredis';

const [host, port, prefix, password] = process.argv.slice(2);
const client = new Redis({ host, port: Number(port), password });

const counts = [];
for (let i = 0; i < 3; i++) {
  const count = await client.incr(`${prefix}classic`);
  if (count === 1) await client.expire(`${prefix}classic`, 3600);
  counts.push(count);
}
console.log(...counts);

const print = (results) => console.log(...results.map(([error, reply]) => error ?? reply));
const [a, b, tx] = [`${prefix}a`, `${prefix}b`, `${prefix}tx`];
print(await client.pipeline().incrby(a, 5).incr(b).decr(a).get(a).exec());
print(await client.multi().incrby(tx, 2).expire(tx, 3600).incr(tx).exec());

for (let i = 0; i < 3; i++) console.log(...(await client.increx(`${prefix}window`, 'UBOUND', 2, 'EX', 3600, 'ENX')));

console.log(...(await client.call('CL.THROTTLE', `${prefix}cell`, 15, 30, 60)));
await client.quit();
