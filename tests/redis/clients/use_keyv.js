// A cache in keyv.
const { deepEqual } = require('node:assert/strict');
const { createKeyv } = require('@keyv/redis');
const { serve, url } = require('./serve');

const cache = createKeyv(url, { namespace: 'keyv', throwOnErrors: true });

// keyv reports some errors only as events.
let lastError;
cache.on('error', (error) => (lastError = error));

async function checked(request) {
  lastError = undefined;
  const result = await request;
  if (lastError) throw lastError;
  return result;
}

async function check() {
  await cache.set('user', { name: 'anna' }, 3600_000);
  deepEqual(await cache.get('user'), { name: 'anna' });
  deepEqual(await cache.hasMany(['user', 'absent']), [true, false]);
  await cache.clear();
  deepEqual(await cache.has('user'), false);
}

serve({
  check: () => checked(check()),
  get: (key) => checked(cache.get(key)),
  set: (key, value) => checked(cache.set(key, value)),
  get_many: (...keys) => checked(cache.getMany(keys)),
  set_many: (value, ...keys) => checked(cache.setMany(keys.map((key) => ({ key, value, ttl: 3600_000 })))),
});
