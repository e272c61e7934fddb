// Prints the script and the arguments that rate-limit-redis sends for a window in milliseconds,
// for bench/scripts.go.
import { RedisStore } from 'rate-limit-redis';

const store = new RedisStore({
  sendCommand(command, ...rest) {
    if (command === 'SCRIPT') return rest[1]; // the source stands in for its SHA
    console.log(JSON.stringify({ source: rest[0], args: rest.slice(3) }));
    return [1, 1];
  },
});
await store.init({ windowMs: process.argv[2] });
await store.increment('key');
