// The calls of TestRedisClusterClients with ioredis or node-redis, as the prefix says.
import Redis from 'ioredis';
import { createCluster } from 'redis';

const [host, port, prefix] = process.argv.slice(2);
const [a, b] = [`${prefix}a`, `${prefix}b`];
const script = "return server.call('INCR', KEYS[1])";

if (prefix.startsWith('ioredis')) {
  const client = new Redis.Cluster([{ host, port: Number(port) }], { scaleReads: 'all' });
  console.log(await client.incr(a), await client.incrby(b, 5), await client.eval(script, 1, a));
  await client.watch(a);
  const [[error, count]] = await client.multi().incr(a).exec();
  console.log(error ?? count, await client.get(a));
  await Promise.all(client.nodes('master').map((node) => node.flushall()));
  console.log(await client.exists(b));
  await client.quit();
} else {
  const client = createCluster({ rootNodes: [{ url: `redis://${host}:${port}` }], useReplicas: true });
  await client.connect();
  console.log(await client.incr(a), await client.incrBy(b, 5), await client.eval(script, { keys: [a] }));
  console.log(...(await client.multi().incr(a).exec()), await client.get(a));
  await client.flushAll();
  console.log(await client.exists(b));
  await client.close();
}
