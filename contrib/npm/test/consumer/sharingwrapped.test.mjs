// The same holds for wrapped middleware, and the log asks for a name in the same cases.
process.env.MURMURATE_APPLICATION = 'shop';
await import('./places.test.mjs');
