// The page of a node with --tokens.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { it } from 'node:test';

import { listPrefix, screenshot, selectKey, shows, visit } from './browser.mjs';
import { makeDirectory, startNode } from './nodes.mjs';

async function signIn(page, token) {
  await page.getByLabel('Token', { exact: true }).fill(token);
  await Promise.all([page.waitForEvent('load'), page.keyboard.press('Enter')]);
}

export function tokenTests() {
  it('shows only what the token allows, and nothing once it is revoked', async (test) => {
    const tokens = `${makeDirectory(test)}/tokens`;
    const makeToken = (...words) =>
      execFileSync(process.env.DHTD, ['make-token', tokens, ...words], { encoding: 'utf8', stdio: 'pipe' }).trim();
    const admin = makeToken('admin', 'operate');
    const observer = makeToken('engineer', 'observe', 'shop/');
    const withoutShop = readFileSync(tokens);
    const shop = makeToken('shop', 'read', 'shop/');
    const node = await startNode(test, { tokens });
    node.headers = { Authorization: `Bearer ${admin}` };
    await node.write({ key: 'shop/today', value: 'bread' }, { key: 'salary', value: '100' });

    await visit(node, async (page) => {
      // The browser's own dialog for a password would hold the request, and the page would say "No answer".
      await shows(page, '#health', 'Signed out');
      await page.getByLabel('Token', { exact: true }).fill('two words');
      await page.keyboard.press('Enter');
      await shows(page, '#token-fault', /^A token is one word/);
      await signIn(page, 'wrong');
      await shows(page, '#alert', /^Unknown token/);
      await screenshot(page, 'token');

      await signIn(page, `Bearer ${admin}`);
      await shows(page, '[role=option]', 'salary|shop/today');
      await page.getByRole('button', { name: 'Sign out' }).click();

      await signIn(page, observer);
      await shows(page, '[role=option]', 'shop/today');
      await page.getByRole('link', { name: 'Activity' }).click();
      await shows(page, '#top-summary', /operations a second on 1 member/);
      await page.goBack();
      await page.getByRole('button', { name: 'Sign out' }).click();

      await signIn(page, shop);
      await shows(page, '[role=option]', 'shop/today');
      await selectKey(page, 'shop/today');
      await shows(page, '#entry-value', 'bread');
      await page.getByRole('link', { name: 'Activity' }).click();
      await shows(page, '#top-summary', /needs a token with the role observe or operate/);
      await page.goBack();
      await listPrefix(page, 'sal');
      await shows(page, '#key-count', 'The token does not allow this prefix.');
      assert.equal(page.url(), `${node.url}/ui/#key=shop%2Ftoday`);

      writeFileSync(tokens, withoutShop);
      await shows(page, '#health', 'Signed out');
      assert.doesNotMatch(page.url() + await page.content(), /bread|today|salary/);
      assert.equal(await page.evaluate(() => sessionStorage.length + localStorage.length), 0);
    });
  });
}
