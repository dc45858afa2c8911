// node-redis over RESP 3.
const { deepEqual, rejects } = require('node:assert/strict');
const { createClient, WatchError } = require('redis');
const { serve, url } = require('./serve');

const client = createClient({ url, RESP: 3 });

async function check() {
  await client.connect();
  deepEqual(await Promise.all([1, 2, 3].map(() => client.incr('node:count'))), [1, 2, 3]);
  await client.watch('node:count');
  await client.incr('node:count');
  await rejects(client.multi().incr('node:count').exec(), WatchError);
  const keys = [];
  for await (const page of client.scanIterator({ MATCH: 'node:*', COUNT: 1000 })) keys.push(...page);
  deepEqual(keys, ['node:count']);
  deepEqual(await client.getDel('node:count'), '4');
}

serve({
  check,
  get: (key) => client.get(key),
  set: (key, value) => client.set(key, value, { EX: 3600 }),
  get_many: (...keys) => client.mGet(keys),
  set_many: (value, ...keys) => client.mSet(keys.map((key) => [key, value])),
  incr: (key) => client.incr(key),
});
