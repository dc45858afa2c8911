// redis-semaphore over ioredis. A semaphore is a sorted set that Lua scripts change.
const { equal, ok } = require('node:assert/strict');
const Redis = require('ioredis');
const { MultiSemaphore, Mutex, Semaphore } = require('redis-semaphore');
const { serve, url } = require('./serve');

const HOUR = 3600_000;
const ONE_ATTEMPT = { lockTimeout: HOUR, acquireAttemptsLimit: 1, retryInterval: 0 };
const client = new Redis(url);
const held = new Map();

// `make` turns options into a lock. Exactly `fitting` of these locks can be held together.
async function checkKind(storedKey, fitting, make) {
  const locks = Array.from({ length: fitting + 1 }, () => make(ONE_ATTEMPT));
  const granted = await Promise.all(locks.map((lock) => lock.tryAcquire()));
  equal(granted.filter(Boolean).length, fitting);
  const holder = locks[granted.indexOf(true)];
  // Taking over a lock runs the script that refreshes it.
  const { identifier } = holder;
  ok(await make({ lockTimeout: 3 * HOUR, identifier, acquiredExternally: true }).tryAcquire());
  ok((await client.pttl(storedKey)) > 2 * HOUR);
  await holder.release();
  ok(await locks[granted.indexOf(false)].tryAcquire());
  await Promise.all(locks.map((lock) => lock.release()));
  equal(await client.exists(storedKey), 0);
}

async function check() {
  const key = `check-${process.argv[2]}`;
  await checkKind(`mutex:${key}`, 1, (options) => new Mutex(client, key, options));
  await checkKind(`semaphore:${key}`, 3, (options) => new Semaphore(client, key, 3, options));
  await checkKind(`semaphore:${key}`, 2, (options) => new MultiSemaphore(client, key, 5, 2, options));
}

async function lock(key) {
  const attempt = new Semaphore(client, key, 1, ONE_ATTEMPT);
  if (!(await attempt.tryAcquire())) return 0;
  held.set(key, attempt);
  return 1;
}

// `release` does not tell whether the semaphore was still held.
async function unlock(key) {
  const semaphore = held.get(key);
  if ((await client.zscore(`semaphore:${key}`, semaphore.identifier)) === null) return 0;
  await semaphore.release();
  return 1;
}

serve({ check, lock, unlock });
