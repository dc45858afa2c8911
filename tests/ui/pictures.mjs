// Takes the manual's pictures of the page from real nodes: UI_FORM=pictures sh tests/ui/check.sh
import { after, it } from 'node:test';
import { setTimeout } from 'node:timers/promises';

import { browser, listPrefix, selectKey, shows, visit } from './browser.mjs';
import { startCluster } from './nodes.mjs';

const FOLDER = 'libdht/doc/reference';
const OPTIONS = { partitions: 1024, lease: 3000, 'max-memory': '64M' };
const FILLER_KEYS = 20_000;
const BATCH_LINES = 500;
// Longer than the charts, so that the peak of the filling has left them.
const CHART_MS = 65_000;

async function fillShop(node) {
  for (let first = 0; first < FILLER_KEYS; first += BATCH_LINES) {
    await node.write(...Array.from({ length: BATCH_LINES }, (_, i) => ({ key: `item/${first + i}`, value: 'v'.repeat(1000) })));
  }
  const names = ['carts/1', 'carts/2', 'carts/3', 'locks:mail', 'locks:stock', 'sessions/ann', 'sessions/bob', 'visits'];
  const config = JSON.stringify({ currency: 'EUR', open: true, languages: ['en', 'de'] });
  await node.write(...names.map((name) => ({ key: `shop/${name}`, value: '1' })), { key: 'shop/config', value: config, ttl: 3600 });
}

/** Reads at a changing rate until `signal` is aborted. */
async function makeTraffic(nodes, signal) {
  for (let count = 0; !signal.aborted; count++) {
    // A read that waits for a failover must not delay the others.
    const url = `${nodes[count % nodes.length].url}/kv/item/${count % FILLER_KEYS}`;
    fetch(url).then((response) => response.text()).catch(() => {});
    await setTimeout(6 + 3 * Math.sin(performance.now() / 2500));
  }
}

async function takePicture(nodes, name, beforePicture) {
  await fillShop(nodes[0]);
  await visit(nodes[0], async (page) => {
    await listPrefix(page, 'shop/');
    await selectKey(page, 'shop/config');
    const done = new AbortController();
    const traffic = makeTraffic(nodes.slice(0, 3), done.signal);
    try {
      await setTimeout(CHART_MS);
      await beforePicture(page);
      await page.screenshot({ path: `${FOLDER}/${name}.png` });
    } finally {
      done.abort();
      await traffic;
    }
  });
}

after(() => browser.close());

it('three healthy nodes', async (test) => {
  const nodes = await startCluster(test, ['a', 'b', 'c'], OPTIONS);
  await takePicture(nodes, 'ui_three_nodes', (page) => shows(page, '#health', 'Healthy'));
});

it('thirty nodes just after a crash', async (test) => {
  const names = Array.from({ length: 30 }, (_, index) => `n${index + 1}`);
  // Throttled copies last long enough for the picture.
  const nodes = await startCluster(test, names, { ...OPTIONS, 'move-rate': '16K' });
  await takePicture(nodes, 'ui_thirty_nodes', async (page) => {
    await page.setViewportSize({ width: 1280, height: 970 });
    await nodes[16].kill();
    await shows(page, '#member-totals', /^1 down · 29 active · /);
    await shows(page, '#health', 'Copies missing');
  });
});
