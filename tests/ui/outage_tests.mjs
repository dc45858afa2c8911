// What the page says during and after a failure of members.
import assert from 'node:assert/strict';
import { it } from 'node:test';

import { checkIsOnScreen, listPrefix, screenshot, selectKey, shows, visit } from './browser.mjs';
import { eventually } from './eventually.mjs';
import { startCluster, startNode, writeUsers } from './nodes.mjs';

// The page does not repeat the successful listing of so many entries.
const ENTRIES = 1500;
// A lease must not end by accident on a busy machine.
const LEASE = 2000;

export function outageTests() {
  it('lists again after the recovery of a majority, and says which entries are lost', async (test) => {
    const options = { replicas: 2, lease: LEASE };
    const nodes = await startCluster(test, ['a', 'b', 'c'], options);
    const [a, b, c] = nodes;
    await writeUsers(c, ENTRIES);
    await visit(c, async (page) => {
      await shows(page, '#member-totals', /· 1,500 entries/);
      await listPrefix(page, 'user:1');
      await shows(page, '#entry-value', 'of 1');
      await Promise.all([a.kill(), b.kill()]);
      await shows(page, '#entry-notice', /^The cluster cannot answer now/);
      await shows(page, '#entry-value', '');
      await listPrefix(page, 'user:');
      await shows(page, '#key-count', /^The cluster cannot answer now/);
      await screenshot(page, 'outage');

      const join = nodes.map(({ address }) => address).join(',');
      await startNode(test, { name: 'a', port: a.port, join, ...options });
      await startNode(test, { name: 'b', port: b.port, join, ...options });
      await shows(page, '#health.warning', 'Healthy · entries were lost');
      await shows(page, '#notice', /^Entries were lost: all entries of \d+ of 64 partitions \([\d.]+%\)/);
      await shows(page, '#key-count', /^A sample of/);
      assert.doesNotMatch(await page.textContent('body'), /force/);
      await screenshot(page, 'loss');
    });
  });

  it('shows no wrong count after a crash of the leader, and a readable value on a low screen', async (test) => {
    const nodes = await startCluster(test, ['a', 'b', 'c'], { lease: LEASE });
    const { leader } = await nodes[0].get('/dht/status');
    const [crashing] = nodes.splice(['a', 'b', 'c'].indexOf(leader), 1);
    await writeUsers(nodes[0], ENTRIES);
    await visit(nodes[0], async (page) => {
      await page.setViewportSize({ width: 1366, height: 650 });
      await shows(page, '#member-totals', /· 1,500 entries/);
      await crashing.kill();
      const seen = new Set();
      await eventually(async () => {
        const totals = await page.textContent('#member-totals');
        seen.add(totals);
        assert.match(totals, /^1 down · 2 active · 1,500 entries/);
      });
      assert.deepEqual([...seen].filter((totals) => /· (?!1,500 )[\d,]+ entries/.test(totals)), []);

      await shows(page, '#notice', /^Degraded/);
      await listPrefix(page, 'user:149');
      await selectKey(page, 'user:1490');
      await shows(page, '#entry-value', 'of 1490');
      assert((await page.locator('#entry-value').boundingBox()).height > 120);
      await checkIsOnScreen(page, '#entry-value');
      await screenshot(page, 'low-screen');
    });
  });
}
