// The view of who makes the load, and hashes, sets, sorted sets and databases in the key browser.
import assert from 'node:assert/strict';
import { it } from 'node:test';

import { checkFitsScreen, checkFitsTelephone, screenshot, selectKey, shows, visit } from './browser.mjs';
import { startCluster, startNode } from './nodes.mjs';

const TEXT = 'C:\\dir\n{"quote":"\\""}';

async function put(node, path, body) {
  assert((await fetch(`${node.url}/kv/${path}`, { method: 'PUT', body })).ok);
}

/** Adds new members, given as [score, name], through Redis' protocol. */
async function addScores(node, key, members) {
  assert.equal(await node.redis('ZADD', key, ...members.flat()), `:${members.length}\r\n`);
}

export function activityTests() {
  it('shows the hot keys and clients of the whole cluster as text, and links to a key', async (test) => {
    const [first, second, third] = await startCluster(test, ['a', 'b', 'c']);
    const markup = '<img/src=x/onerror=alert(1)>';
    const hot = `${encodeURIComponent(markup)}?db=2`;
    await put(second, hot, 'x'.repeat(3072));
    let count = 0;
    const load = setInterval(() => {
      for (const path of [hot, `user:${count++}`]) fetch(`${second.url}/kv/${path}`).then((got) => got.text(), () => {});
    }, 100);
    test.after(() => clearInterval(load));
    await visit(first, async (page) => {
      await page.getByRole('link', { name: 'Activity' }).click();
      await shows(page, '#top-keys tr:first-child th', `${markup} db 2`);
      await shows(page, '#top-prefixes th', /user:/);
      await shows(page, '#top-values tr', `${markup} db 23 KiB`);
      await shows(page, '#top-clients th', '127.0.0.1');
      assert.equal(await page.locator('#activity img').count(), 0);
      await screenshot(page, 'activity');
      await checkFitsTelephone(page);
      await page.locator('#top-keys a').first().click();
      await shows(page, '#entry-value', 'x'.repeat(3072));
      assert.equal(await page.getByLabel('Database').inputValue(), '2');
      await third.kill();
      await page.getByRole('link', { name: 'Activity' }).click();
      await shows(page, '#top-summary', /on 2 members.*Without "c"/);
    });
  });

  it('shows hashes and sets as tables, and one database at a time', async (test) => {
    const node = await startNode(test);
    await put(node, 'user?field=name', '<b>Anna</b>');
    await put(node, 'user?field=note', 'x'.repeat(200));
    await put(node, 'tags?db=3&member=a%0Ab');
    await put(node, 'large?db=3&field=first', 'x'.repeat(5000));
    await put(node, 'large?db=3&field=second', TEXT);
    await put(node, 'large?db=3&field=third', Uint8Array.of(0, 255));
    await visit(node, async (page) => {
      await shows(page, '[role=option]', 'user');
      await selectKey(page, 'user');
      await shows(page, '#entry-elements tr > *', `Field|Value|name|<b>Anna</b>|note|${'x'.repeat(200)}`);
      await shows(page, '#entry-size', /hash of 2 fields$/);
      await checkFitsScreen(page);
      await screenshot(page, 'hash');
      await page.getByLabel('Database').selectOption('3');
      await shows(page, '[role=option]', 'large|tags');
      await selectKey(page, 'large');
      await shows(page, '#entry-elements tbody th', 'first|second|third');
      await shows(page, '#entry-elements td', `${'x'.repeat(80)} … 4.88 KiB|${TEXT}|00 ff (hexadecimal)`);
      await shows(page, '#entry-size', /hash of 3 fields$/);
      await screenshot(page, 'large-hash');
      await page.getByRole('button', { name: 'Show all' }).click();
      await shows(page, '#entry-elements tr:first-child td', 'x'.repeat(5000));
      await selectKey(page, 'tags');
      await page.reload();
      await shows(page, '#entry-elements tr > *', 'Member|a\nb');
    });
  });

  it('shows a sorted set as a table in the order of its scores', async (test) => {
    const node = await startNode(test);
    // This write waits until the node serves.
    await node.write({ key: 'ready', value: '' });
    await addScores(node, 'ranks', [['inf', 'top'], [0.1, '<b>Anna</b>'], ['-inf', 'a\nb'], [1700000000000, 'now']]);
    await addScores(node, 'large', Array.from({ length: 2000 }, (_, score) => [score, `member ${score}`]));
    await visit(node, async (page) => {
      await selectKey(page, 'ranks');
      await shows(page, '#entry-elements tr > *', 'Member|Score|a\nb|-inf|<b>Anna</b>|0.1|now|1700000000000|top|inf');
      await shows(page, '#entry-size', /sorted set of 4 members$/);
      await checkFitsScreen(page);
      await selectKey(page, 'large');
      await shows(page, '#entry-size', /sorted set of 2,000 members$/);
      await shows(page, '#entry-elements tbody tr:last-child > *', 'member 99|99');
      await page.getByRole('button', { name: 'Next' }).click();
      await shows(page, '#entry-page', 'Page 2');
      await shows(page, '#entry-elements tbody tr:last-child > *', 'member 199|199');
      await addScores(node, 'large', [[-1, 'first']]);
      await shows(page, '#entry-size', /sorted set of 2,001 members$/);
      await shows(page, '#entry-elements tbody tr:last-child > *', 'member 198|198');
      await checkFitsScreen(page);
      await screenshot(page, 'pages');
      await page.getByRole('button', { name: 'Previous' }).click();
      await shows(page, '#entry-elements tbody tr:first-child > *', 'first|-1');
      await checkFitsTelephone(page);
    });
  });

  it('shows each field of a large hash on one of its pages', async (test) => {
    const node = await startNode(test);
    await node.write({ key: 'ready', value: '' });
    const names = Array.from({ length: 150 }, (_, number) => `field ${number}`);
    for (const name of names) await put(node, `large?field=${encodeURIComponent(name)}`, 'x'.repeat(100));
    await visit(node, async (page) => {
      const shownNames = () => page.locator('#entry-elements tbody th').allTextContents();
      await selectKey(page, 'large');
      await shows(page, '#entry-page', 'Page 1');
      const first = await shownNames();
      await page.getByRole('button', { name: 'Next' }).click();
      await shows(page, '#entry-page', 'Page 2');
      await shows(page, '#entry-pages [aria-disabled=true]', 'Next');
      assert.deepEqual([...first, ...(await shownNames())].sort(), names.sort());
    });
  });

  it('shows the beginning of a huge field', async (test) => {
    const node = await startNode(test, { 'max-value-bytes': '16M' });
    await node.write({ key: 'ready', value: '' });
    await put(node, 'huge?field=first', 'x'.repeat(9 << 20));
    await visit(node, async (page) => {
      await selectKey(page, 'huge');
      await shows(page, '#entry-elements tbody tr > *', `first|${'x'.repeat(80)} … 9 MiB`);
      await shows(page, '#entry-size', '9 MiB, hash of 1 field');
    });
  });
}
