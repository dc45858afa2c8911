// ioredis. With the argument `cluster`: its cluster client.
const { deepEqual } = require('node:assert/strict');
const Redis = require('ioredis');
const { serve, url } = require('./serve');

// The cluster client tries 16 times. The default delay of 100 ms leaves no reserve for a slow failover.
const isCluster = process.argv.includes('cluster');
const client = isCluster ? new Redis.Cluster([url], { retryDelayOnFailover: 500 }) : new Redis(url);

// Waits for all commands, also if one fails, so that no command is under way during the next request.
async function all(commands) {
  await Promise.allSettled(commands);
  return Promise.all(commands);
}

async function check() {
  const key = `io:${process.argv[2]}`;
  deepEqual(await client.pipeline().set(key, 1).incr(key).exec(), [[null, 'OK'], [null, 2]]);
  deepEqual(await client.multi().incr(key).expire(key, 3600).exec(), [[null, 3], [null, 1]]);
  const nodes = isCluster ? client.nodes('master') : [client];
  deepEqual((await all(nodes.map((node) => node.keys(`${key}*`)))).flat(), [key]);
}

serve({
  check,
  get: (key) => client.get(key),
  set: (key, value) => client.set(key, value, 'EX', 3600),
  get_many: (...keys) => all(keys.map((key) => client.get(key))),
  set_many: (value, ...keys) => all(keys.map((key) => client.set(key, value))),
  incr: (key) => client.incr(key),
});
