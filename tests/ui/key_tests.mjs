// The key browser.
import assert from 'node:assert/strict';
import { it } from 'node:test';

import {
  checkFitsScreen, checkFitsTelephone, checkIsOnScreen, listPrefix, screenshot, selectKey, shows, visit,
} from './browser.mjs';
import { startNode, writeUsers } from './nodes.mjs';

export function keyTests() {
  it('follows a key that appears, changes, ends and comes back', async (test) => {
    const node = await startNode(test);
    await visit(node, async (page) => {
      await shows(page, '#key-count', /^0 keys/);
      await node.write({ key: 'job', value: 'queued' });
      await selectKey(page, 'job');
      await shows(page, '#entry-ttl', 'no end');
      const [{ version }] = await node.write({ key: 'job', value: 'running', ttl: 600 });
      await shows(page, '#entry-value', 'running');
      await shows(page, '#entry-version', version);
      await shows(page, '#entry-ttl', /^9 min (?!59)/);
      await node.write({ key: 'job', value: 'done', ttl: 0.1 });
      await shows(page, '#entry-notice', /^No entry any more/);
      await shows(page, '#entry-value', '');
      await node.write({ key: 'job', value: 'again' });
      await shows(page, '#entry-value', 'again');
    });
  });

  it('shows hostile keys, values and names as text', async (test) => {
    const markup = '<img/src=x/onerror=alert(1)>';
    const plain = [markup, '.', '..', '../dht/leave', 'a?b#c%2f+d &e', '__proto__', 'größe', 'C:\\dir', 'می\u200cروم'];
    const cases = [
      ...plain.map((key) => [{ key, value: `of ${key}` }, key, `of ${key}`]),
      [{ key: 'a\n\u202eb', value: 'invisible' }, 'a\\x0a\\xe2\\x80\\xaeb', 'invisible'],
      [{ key: 'a\u200cb\\x41', value: 'ambiguous' }, 'a\\xe2\\x80\\x8cb\\x5cx41', 'ambiguous'],
      [{ key64: '/wBr', value64: 'AP8Q' }, '\\xff\\x00k', '00 ff 10'],
      [{ key: 'ä'.repeat(32768), value: '€'.repeat(300_000) }, 'ä'.repeat(200), '€'.repeat(5461)],
    ];
    const node = await startNode(test, { name: markup });
    await node.write(...cases.map(([line]) => line));
    await visit(node, async (page) => {
      for (const [, shownKey, shownValue] of cases) {
        await selectKey(page, shownKey);
        await shows(page, '#entry-value', shownValue);
        await shows(page, '#entry-primary', markup);
      }
      await shows(page, '#entry-notice', 'Only the first 16 KiB are shown.');
      assert.equal(await page.locator('main img').count(), 0);
      await checkFitsScreen(page);
      await screenshot(page, 'hostile');
      await checkFitsTelephone(page);
      await page.locator('#prefix').fill('\\xff\\x00');
      await page.keyboard.press('Enter');
      await shows(page, '[role=option]', '\\xff\\x00k');
    });
  });

  it('lists a prefix page by page', async (test) => {
    const node = await startNode(test);
    const keys = ['other', ...Array.from({ length: 150 }, (_, index) => `a&b+/${index}`)];
    await node.write(...keys.map((key) => ({ key, value: '' })));
    await visit(node, async (page) => {
      await listPrefix(page, 'a&b+/');
      await shows(page, '#key-count', /^A sample of 10\d keys/);
      await page.getByRole('button', { name: 'More' }).click();
      await shows(page, '#key-count', /^150 keys ·/);
      assert.equal(await page.locator(':focus').getAttribute('id'), 'key-list');
      await page.getByRole('button', { name: 'Up' }).click();
      assert.equal(await page.locator(':focus').getAttribute('id'), 'key-list');
    });
  });

  it('opens a typed key among thousands, and closes it with its database', async (test) => {
    const node = await startNode(test);
    await writeUsers(node, 5000);
    await visit(node, async (page) => {
      await listPrefix(page, 'user:4');
      await shows(page, '#key-count', /^A sample of/);
      await shows(page, '#entry-value', 'of 4');
      await shows(page, '[role=option]:first-child[aria-selected=true]', 'user:4');

      await page.getByLabel('Database').selectOption('3');
      await shows(page, '#entry-notice', /^Select a key/);
      await shows(page, '#entry :is(a, dd, pre)', '');
      assert.equal(page.url(), `${node.url}/ui/`);

      await page.goto(`${node.url}/ui/#db=3&key=user:4`);
      await shows(page, '#entry-key', 'user:4 db 3');
      await shows(page, '#entry-notice', 'No entry has this key.');
    });
  });

  it('brings the entry into view on a telephone, with its exact size', async (test) => {
    const node = await startNode(test);
    await writeUsers(node, 20);
    await node.write({ key: 'long', value: 'v'.repeat(1023) });
    await visit(node, async (page) => {
      await checkFitsTelephone(page);
      await selectKey(page, 'long');
      await shows(page, '#entry-size', '1,023 B');
      await checkIsOnScreen(page, '#entry-facts');
      assert((await page.locator('#entry-value').boundingBox()).y < page.viewportSize().height - 100);
    });
  });

  it('folds keys, formats JSON without rounding, and links to a key', async (test) => {
    const node = await startNode(test);
    const json = '{"id":12345678901234567890,"tags":[],"a":["x, y"]}';
    await node.write(...['cart/1', 'cart/2', 'user:a b:1', 'user:a b:2', 'z/1'].map((key) => ({ key, value: json })));
    await visit(node, async (page) => {
      await shows(page, '[role=option]', 'cart/|user:|z/1');
      await page.getByRole('option', { name: 'user:' }).click();
      await page.getByRole('option', { name: 'user:a b:' }).click();
      await selectKey(page, 'user:a b:2');
      await shows(page, '#entry-value', '{\n  "id": 12345678901234567890,\n  "tags": [],\n  "a": [\n    "x, y"\n  ]\n}');
      await page.reload();
      await shows(page, '#entry-key', 'user:a b:2');
      await shows(page, '[aria-selected=true]', 'user:a b:2');
      await page.getByRole('button', { name: 'Up' }).click();
      await shows(page, '[role=option]', 'user:a b:');
    });
  });

  it('works by keyboard alone', async (test) => {
    const node = await startNode(test);
    await node.write(...['k/1', 'k/2', 'k/3', 'other'].map((key) => ({ key, value: `of ${key}` })));
    await visit(node, async (page) => {
      await shows(page, '#key-count', /^4 keys/);
      await page.keyboard.type('/k/\n');
      await shows(page, '[role=option]', 'k/1|k/2|k/3');
      for (const key of ['ArrowDown', 'End', 'ArrowUp']) await page.keyboard.press(key);
      await shows(page, '#entry-value', 'of k/2');
      // Focus and selection survive a change of the list.
      await node.write({ key: 'k/0', value: '' });
      await shows(page, '[role=option]', 'k/0|k/1|k/2|k/3');
      await page.keyboard.press('ArrowDown');
      await shows(page, '#entry-value', 'of k/3');
      // The new prefix replaces the old one.
      await page.keyboard.type('/ot\n');
      await shows(page, '[role=option]', 'other');
    });
  });
}
