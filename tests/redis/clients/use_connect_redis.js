// Sessions of Express in connect-redis. A key is the id of a session.
const { equal } = require('node:assert/strict');
const express = require('express');
const session = require('express-session');
const { createClient } = require('redis');
const { listen, serve, url } = require('./serve');

const client = createClient({ url });
let store;

async function check() {
  // The package exports only for `import`.
  const { RedisStore } = await import('connect-redis');
  store = new RedisStore({ client });
  await client.connect();
  const app = express().use(session({ store, secret: 'test', resave: false, saveUninitialized: false }));
  app.get('/login', (request, response) => response.send((request.session.user = 'anna')));
  app.get('/user', (request, response) => response.send(request.session.user ?? 'nobody'));
  app.get('/logout', (request, response) => request.session.destroy(() => response.send('bye')));
  const site = await listen(app);

  const login = await fetch(`${site}/login`);
  equal(await login.text(), 'anna');
  const headers = { cookie: login.headers.get('set-cookie').split(';')[0] };
  const visit = async (path) => (await fetch(site + path, { headers })).text();
  equal(await visit('/user'), 'anna');
  equal(await store.length(), 1);
  equal(await visit('/logout'), 'bye');
  equal(await visit('/user'), 'nobody');
}

serve({
  check,
  get: async (id) => (await store.get(id))?.value,
  set: (id, value) => store.set(id, { cookie: {}, value }),
});
