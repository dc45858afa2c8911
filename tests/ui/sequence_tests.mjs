// Lists, streams and queues in the key browser.
import assert from 'node:assert/strict';
import { it } from 'node:test';

import { checkFitsScreen, checkFitsTelephone, screenshot, selectKey, shows, visit } from './browser.mjs';
import { startNode } from './nodes.mjs';

const click = (page, name) => page.getByRole('button', { name }).click();

export function sequenceTests() {
  it('shows lists and streams in their order', async (test) => {
    const node = await startNode(test);
    await node.write({ key: 'no list', value64: btoa('\xffdht-ranked/list and more') });
    await node.redis('RPUSH', 'list', '<b>b</b>', 'a');
    await node.redis('RPUSH', 'large', ...Array.from({ length: 2000 }, (_, index) => `element ${index}`));
    for (let i = 1; i <= 150; ++i) await node.redis('XADD', 'stream', `1-${i}`, 'user', i, 'note', 'x'.repeat(40));
    // The bookkeeping of the pending entries fills the first pages.
    await node.redis('XGROUP', 'CREATE', 'stream', 'workers', 0);
    await node.redis('XREADGROUP', 'GROUP', 'workers', 'anna', 'STREAMS', 'stream', '>');
    await visit(node, async (page) => {
      await selectKey(page, 'list');
      await shows(page, '#entry-elements tr > *', 'Index|Value|0|<b>b</b>|1|a');
      await shows(page, '#entry-size', /list of 2 elements$/);
      await shows(page, '#entry button', '');
      await selectKey(page, 'large');
      await click(page, 'Next');
      await shows(page, '#entry-elements tbody tr:first-child > *', '100|element 100');
      await selectKey(page, 'stream');
      await shows(page, '#entry-size', /stream of 150 entries$/);
      await shows(page, '#entry-elements tbody tr:first-child :is(th, div)', `1-1|user=1|note=${'x'.repeat(40)}`);
      await checkFitsScreen(page);
      await screenshot(page, 'stream');
      await selectKey(page, 'no list');
      await shows(page, '#entry-notice', /^Binary value/);
    });
  });

  it('shows the counts and the dead letters of a queue', async (test) => {
    const node = await startNode(test);
    await node.write({ key: 'string', value: 'text' });
    // A browser would shorten this key in a path.
    const post = (query, body) => fetch(`${node.url}/queue/?key=..&${query}`, { method: 'POST', body });
    for (let i = 0; i < 25; ++i) {
      await post('', `poison ${i}`);
      const receipt = (await post('take&max-attempts=1')).headers.get('DHT-Receipt');
      await post(`receipt=${receipt}&delay=0`);
    }
    await post('take&max-attempts=1');
    await post('delay=1h', 'later');
    await post('', '{"to":"anna@example.org"}');
    await visit(node, async (page) => {
      await selectKey(page, '..');
      await shows(page, '#entry-size', /queue of 27 jobs$/);
      await shows(page, '#entry-queue li', /^ready 1\|delayed 1\|leased 0\|dead 25\|oldest \d+ s\|waiting 0$/);
      await shows(page, '#entry-elements tbody tr:first-child td', 'delayed|0|later');
      await checkFitsScreen(page);
      await screenshot(page, 'queue');
      await click(page, 'Dead letters');
      await shows(page, '#entry-elements tbody tr:last-child td', '1|poison 19');
      await click(page, 'Next');
      await shows(page, '#entry-elements tbody tr:last-child td', '1|poison 24');
      await checkFitsTelephone(page);
      await screenshot(page, 'dead-letters');
      assert.equal((await node.get('/queue/?key=..')).waiting, 0);
      await post('revive');
      await shows(page, '#entry-queue li', /^ready 26\|delayed 1\|leased 0\|dead 0\|/);
      await selectKey(page, 'string');
      await shows(page, '#entry-value', 'text');
      await shows(page, '#entry :is(li, button)', '');
    });
  });
}
