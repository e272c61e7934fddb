"""The calls of TestRedisClients with redis-py. It prints one line of replies per step."""

import os
import sys

try:
    import redis
except ImportError:
    print("missing: redis-py")
    sys.exit()

host, port, prefix, *password = sys.argv[1:]
options = {"password": password[0]} if password else {}
if "RESP3" in os.environ:  # the default since redis-py 8
    if redis.VERSION < (5,):
        print("missing: redis-py 5 or later")
        sys.exit()
    options["protocol"] = 3
client = redis.Redis(host, int(port), **options)


def show(replies):
    print(*map(int, replies))


counts = []
for _ in range(3):
    counts.append(client.incr(prefix + "classic"))
    if counts[-1] == 1:
        client.expire(prefix + "classic", 3600)
show(counts)

a, b, tx = prefix + "a", prefix + "b", prefix + "tx"
show(client.pipeline(transaction=False).incrby(a, 5).incr(b).decr(a).get(a).execute())
show(client.pipeline().incrby(tx, 2).expire(tx, 3600).incr(tx).execute())

for _ in range(3):
    show(
        client.execute_command(
            "INCREX", prefix + "window", "UBOUND", 2, "EX", 3600, "ENX"
        )
    )

show(client.execute_command("CL.THROTTLE", prefix + "cell", 15, 30, 60))
