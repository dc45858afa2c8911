// node-redis through Sentinel, on database 1.
const { createSentinel } = require('redis');
const { sentinels, serve } = require('./serve');

// The library prints failed attempts, and the standard output carries the answers.
console.log = () => {};

// By default the library connects to a dead master again and again, and asks no Sentinel meanwhile.
const client = createSentinel({
  name: 'sessions',
  sentinelRootNodes: sentinels,
  nodeClientOptions: { database: 1, socket: { reconnectStrategy: false } },
});
client.on('error', () => {});

serve({
  check: async () => {
    await client.connect();
  },
  get: (key) => client.get(key),
  set: (key, value) => client.set(key, value),
  get_many: (...keys) => client.mGet(keys),
  set_many: (value, ...keys) => client.mSet(keys.map((key) => [key, value])),
  incr: (key) => client.incr(key),
  node: async () => [await client.sendCommand(false, ['SENTINEL', 'MYID']), await client.clientId()],
});
