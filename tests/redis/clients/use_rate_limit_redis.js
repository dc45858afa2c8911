// A rate limit of Express in rate-limit-redis.
const { equal, ok } = require('node:assert/strict');
const express = require('express');
const { rateLimit } = require('express-rate-limit');
const { RedisStore } = require('rate-limit-redis');
const { createClient } = require('redis');
const { listen, serve, url } = require('./serve');

const client = createClient({ url });
const store = new RedisStore({ sendCommand: (...words) => client.sendCommand(words) });

async function check() {
  await client.connect();
  const app = express().use(rateLimit({ store, windowMs: 3600_000, limit: 3 }));
  const site = await listen(app.get('/', (request, response) => response.end()));
  const visit = async () => (await fetch(site)).status;

  equal((await Promise.all(Array.from({ length: 5 }, visit))).sort().join(), '200,200,200,429,429');
  const { totalHits, resetTime } = await store.get('127.0.0.1');
  equal(totalHits, 5);
  ok(resetTime > Date.now() + 3000_000);
  await store.resetKey('127.0.0.1');
  equal(await visit(), 200);
}

serve({ check, incr: async (key) => (await store.increment(key)).totalHits });
