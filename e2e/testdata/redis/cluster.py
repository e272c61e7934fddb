"""The calls of TestRedisClusterClients with redis-py."""

import sys

try:
    import redis
except ImportError:
    print("missing: redis-py")
    sys.exit()

if redis.VERSION < (6, 2):
    print("missing: redis-py 6.2 or later")
    sys.exit()

host, port, prefix = sys.argv[1:]
a, b = prefix + "a", prefix + "b"
client = redis.RedisCluster(host, int(port), decode_responses=True)
script = client.register_script("return server.call('INCR', KEYS[1])")
print(client.incr(a), client.incrby(b, 5), script([a]))

with client.pipeline(transaction=True) as transaction:
    transaction.watch(a)
    transaction.multi()
    transaction.incr(a)
    print(*transaction.execute())

print(client.eval_ro("return server.call('GET', KEYS[1])", 1, a))
client.flushall()
print(client.exists(b))
