// valkey-glide, with its client for a single server.
const { deepEqual } = require('node:assert/strict');
const { Batch, GlideClient, Logger, TimeUnit } = require('@valkey/valkey-glide');
const { serve } = require('./serve');

let client;

// The library logs to the standard output, which carries the answers.
Logger.init('off');

async function check() {
  client = await GlideClient.createClient({
    addresses: [{ host: '127.0.0.1', port: Number(process.argv[2]) }],
    // The default of 250 ms is shorter than a failover.
    requestTimeout: 10000,
  });
  const key = 'glide:count';
  const transaction = new Batch(true);
  deepEqual(await client.exec(transaction.set(key, '1').incr(key).get(key), true), ['OK', 2, '2']);
  await client.hset('glide:hash', { field: 'value' });
  deepEqual(await client.hgetall('glide:hash'), [{ field: 'field', value: 'value' }]);
}

serve({
  check,
  get: (key) => client.get(key),
  set: (key, value) => client.set(key, value, { expiry: { type: TimeUnit.Seconds, count: 3600 } }),
  get_many: (...keys) => client.mget(keys),
  set_many: (value, ...keys) => client.mset(keys.map((key) => ({ key, value }))),
  incr: (key) => client.incr(key),
});
