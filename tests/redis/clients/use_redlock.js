// redlock over ioredis. The second argument is its version, 4 or 5.
const { equal, ok } = require('node:assert/strict');
const Redis = require('ioredis');
const { serve, url } = require('./serve');

const version = process.argv[3];
const Redlock = version === '4' ? require('redlock') : require('redlock5').default;
const HOUR = 3600_000;
const client = new Redis(url);
const redlock = new Redlock([client], { retryCount: 0 });
const held = new Map();

// redlock fails in the same way for a lock that is taken and for an error of the server. Only an event has the error.
let serverError;
redlock.on(version === '4' ? 'clientError' : 'error', (error) => {
  if (error.name !== 'ResourceLockedError') serverError = error;
});

async function outcome(attempt) {
  serverError = undefined;
  const result = await attempt.then(() => 1, () => 0);
  if (serverError) throw serverError;
  return result;
}

async function check() {
  const keys = [`redlock-${version}-a`, `redlock-${version}-b`];
  const lock = await (await redlock.acquire(keys, HOUR)).extend(2 * HOUR);
  ok((await client.pttl(keys[1])) > HOUR);
  await redlock.release(lock);
  equal(await client.exists(keys), 0);
}

serve({
  check,
  lock: (key) => outcome(redlock.acquire([key], HOUR).then((lock) => held.set(key, lock))),
  unlock: (key) => outcome(redlock.release(held.get(key))),
});
