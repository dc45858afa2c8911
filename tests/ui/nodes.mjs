// Real dhtd processes. Each ends with the test that has started it.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';

import { eventually } from './eventually.mjs';

/** A new directory for the files of a test. */
export function makeDirectory(test) {
  mkdirSync(`${process.env.UI_OUTPUT}/nodes`, { recursive: true });
  return mkdtempSync(`${process.env.UI_OUTPUT}/nodes/${test.name.replace(/\W+/g, '-')}-`);
}

const stateHomes = new WeakMap();

/** The directory in which the nodes of a test keep their member files. */
function stateHomeOf(test) {
  if (!stateHomes.has(test)) stateHomes.set(test, makeDirectory(test));
  return stateHomes.get(test);
}

class NodeProcess {
  headers = {};

  constructor(child, port) {
    this.child = child;
    this.port = port;
    this.address = `127.0.0.1:${port}`;
    this.url = `http://${this.address}`;
  }

  kill() {
    return new Promise((resolve) => this.child.once('exit', resolve).kill('SIGKILL'));
  }

  stop() {
    return new Promise((resolve) => this.child.once('exit', resolve).kill('SIGTERM'));
  }

  async get(path) {
    return (await fetch(this.url + path, { headers: this.headers })).json();
  }

  /** Sends one Redis command, and returns the beginning of its reply. */
  async redis(...command) {
    const words = command.map(String).map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`);
    const socket = connect(Number(this.port), '127.0.0.1');
    socket.write(`*${words.length}\r\n${words.join('')}`);
    const [reply] = await once(socket, 'data');
    socket.destroy();
    return String(reply);
  }

  /** Carries out lines of /batch, by default puts, and returns the answers. */
  write(...lines) {
    const body = lines.map((line) => JSON.stringify({ op: 'put', ...line })).join('\n');
    return eventually(async () => {
      const response = await fetch(`${this.url}/batch`, { method: 'POST', headers: this.headers, body });
      const answers = (await response.text()).trimEnd().split('\n').map((line) => JSON.parse(line));
      assert.deepEqual(answers.filter((answer) => answer.error), []);
      return answers;
    });
  }
}

/** Writes the keys user:1 to user:COUNT. */
export const writeUsers = (node, count) =>
  node.write(...Array.from({ length: count }, (_, index) => ({ key: `user:${index + 1}`, value: `of ${index + 1}` })));

/** `options` are those of dhtd, without the dashes. */
export async function startNode(test, options = {}) {
  const all = { name: 'a', host: '127.0.0.1', port: 0, threads: 1, partitions: 64, ...options };
  const log = `${makeDirectory(test)}/log`;
  const descriptor = openSync(log, 'w');
  const words = Object.entries(all).map(([name, value]) => `--${name}=${value}`);
  const env = { ...process.env, XDG_STATE_HOME: stateHomeOf(test) };
  const child = spawn(process.env.DHTD, words, { env, stdio: ['ignore', descriptor, descriptor] });
  closeSync(descriptor);
  test.after(() => child.kill('SIGKILL'));
  return eventually(() => {
    const text = readFileSync(log, 'utf8');
    const [, port] = text.match(/listening on \S+:(\d+) /) ?? assert.fail(`The node has not started: ${text}`);
    return new NodeProcess(child, port);
  });
}

/** Returns the nodes when the cluster is at rest. */
export async function startCluster(test, [firstName, ...names], options = {}) {
  const first = await startNode(test, { name: firstName, ...options });
  const others = await Promise.all(names.map((name) => startNode(test, { name, join: first.address, ...options })));
  await eventually(async () => {
    const { members, voters, partitions } = await first.get('/dht/status');
    const size = names.length + 1;
    const hasShare = ({ state, primary }) => state === 'active' && Math.abs(primary - partitions.total / size) < 1;
    assert.equal(members.filter(hasShare).length, size);
    assert(voters.length >= 3 && partitions.moving === 0 && partitions.healthy === partitions.total);
  });
  return [first, ...others];
}
