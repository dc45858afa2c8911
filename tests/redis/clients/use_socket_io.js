// Two socket.io servers on two nodes, and a browser's client at the second one. The argument `sharded` chooses the
// adapter for sharded pub/sub.
const { deepEqual } = require('node:assert/strict');
const { once } = require('node:events');
const http = require('node:http');
const { createAdapter, createShardedAdapter } = require('@socket.io/redis-adapter');
const { createClient } = require('redis');
const { Server } = require('socket.io');
const { io } = require('socket.io-client');
const { listen, serve, url } = require('./serve');

const isSharded = process.argv[3] === 'sharded';
const received = [];
let sender;
let browser;

// The adapter does not wait for the reply to PUBLISH. The workload notices if a message is missing.
process.on('unhandledRejection', (error) => {
  if (!String(error).includes('OUTCOMEUNKNOWN')) throw error;
});

async function startServer(redisUrl) {
  const clients = await Promise.all([1, 2].map(() => createClient({ url: redisUrl }).connect()));
  const web = http.createServer();
  const server = new Server(web, { adapter: (isSharded ? createShardedAdapter : createAdapter)(...clients) });
  await clients[1].ping(); // the subscriptions are confirmed before this reply
  return { server, address: await listen(web) };
}

async function check() {
  sender = (await startServer(url)).server;
  browser = io((await startServer(`redis://127.0.0.1:${process.env.OTHER_PORT}`)).address);
  browser.on('chat', (text) => received.push(text));
  await once(browser, 'connect');
  // The adapter asks PUBSUB NUMSUB how many servers will answer.
  deepEqual((await sender.fetchSockets()).map(({ id }) => id), [browser.id]);
}

async function receive(last) {
  while (!received.includes(last)) await once(browser, 'chat');
  return received.splice(0);
}

serve({ check, send: (text) => sender.emit('chat', text), receive });
