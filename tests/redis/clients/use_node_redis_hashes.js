// The hashes of node-redis, over RESP 2.
const { deepEqual } = require('node:assert/strict');
const { createClient } = require('redis');
const { serve, url } = require('./serve');

const client = createClient({ url, RESP: 2 });

async function check() {
  await client.connect();
  const session = { name: 'Anna', company: 'Example', age: '29' };
  deepEqual(await client.hSet('user-session:123', session), 3);
  deepEqual({ ...(await client.hGetAll('user-session:123')) }, session);
  const fields = [];
  for await (const page of client.hScanIterator('user-session:123')) fields.push(...page.map(({ field }) => field));
  deepEqual(fields, Object.keys(session));
}

// The keys are in many partitions, and each has other fields, too.
const hashOf = (key) => `hashes:${key.split('-').at(-1)}`;

serve({
  check,
  get: (key) => client.hGet(hashOf(key), key),
  set: (key, value) => client.hSet(hashOf(key), key, value),
  incr: (key) => client.hIncrBy(hashOf(key), key, 1),
});
