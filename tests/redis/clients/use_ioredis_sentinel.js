// ioredis through Sentinel, on database 1. Its failover detector subscribes to +switch-master.
const { equal } = require('node:assert/strict');
const Redis = require('ioredis');
const { sentinels, serve } = require('./serve');

// dhtd does not list this name.
const client = new Redis({ sentinels, name: 'sessions', db: 1, failoverDetector: true });
// The library connects again by itself. Without a listener it prints each failed attempt.
client.on('error', () => {});

serve({
  check: async () => equal((await client.role())[0], 'master'),
  get: (key) => client.get(key),
  set: (key, value) => client.set(key, value),
  get_many: (...keys) => client.mget(keys),
  set_many: (value, ...keys) => client.mset(keys.flatMap((key) => [key, value])),
  incr: (key) => client.incr(key),
  node: async () => [await client.call('SENTINEL', 'MYID'), await client.client('ID')],
});
