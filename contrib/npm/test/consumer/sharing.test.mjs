// An application with a name has other names for its counters, but the same requests share them.
process.env.MURMURATE_APPLICATION = 'shop';
await import('./limit.test.mjs');
