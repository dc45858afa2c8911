// GET /watch with the browser's own EventSource, as in the example of the manual.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { it } from 'node:test';

import { browser } from './browser.mjs';
import { eventually } from './eventually.mjs';
import { startCluster, startNode } from './nodes.mjs';

const [, EXAMPLE] = readFileSync(new URL('../../libdht/doc/reference/watches.md', import.meta.url), 'utf8')
  .match(/```js\n(.*?)```/s);
const KEYS = Array.from({ length: 20 }, (_, number) => `config/${number}`);
// The lease must not end by accident on a busy machine.
const OPTIONS = { lease: 3000 };

export function watchTests() {
  it('resumes after its node restarts behind a proxy, and misses no change', async (test) => {
    const [a, , c] = await startCluster(test, ['a', 'b', 'c'], OPTIONS);
    const write = (value) => a.write(...KEYS.map((key) => ({ key, value })));
    await write('listed');

    const page = await browser.newPage();
    test.after(() => page.close());
    await page.goto(`${c.url}/ui`);
    await page.evaluate(() => {
      window.events = [];
      console.log = (event) => window.events.push(event);
    });
    await page.evaluate(`(() => {${EXAMPLE}})()`);
    const received = () => page.evaluate(() => window.events);
    // A resume may repeat changes.
    const valuesOf = (events, key) => [...new Set(events.filter((one) => one.key === key).map((one) => one.value))];
    const hasReceived = (...values) => eventually(async () => {
      const events = await received();
      assert(events.some(({ event }) => event === 'synced'));
      for (const key of KEYS) assert.deepEqual(valuesOf(events, key), values);
    });
    await hasReceived('listed');
    await write('before');
    await hasReceived('listed', 'before');

    let refusals = 0;
    await page.route(/\/watch\?/, (route) => (refusals++ === 0 ? route.fulfill({ status: 502 }) : route.continue()));
    await c.stop();
    await write('first missed');
    await write('second missed');
    await startNode(test, { name: 'c', port: c.port, join: a.address, ...OPTIONS });
    await hasReceived('listed', 'before', 'first missed', 'second missed');
    await write('after');
    await hasReceived('listed', 'before', 'first missed', 'second missed', 'after');

    const events = await received();
    assert(refusals > 1);
    assert.deepEqual(events.filter(({ event }) => event === 'reset'), []);
    assert.equal(events.filter(({ cause }) => cause === 'listing').length, KEYS.length);
  });
}
