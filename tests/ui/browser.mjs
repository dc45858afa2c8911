// The browser, and what must hold for the page in every test.
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';

import { PATIENCE_MS, eventually } from './eventually.mjs';

const { chromium } = createRequire(`${process.env.UI_OUTPUT}/`)('playwright-core');

export const browser = await chromium.launch({ executablePath: process.env.CHROMIUM, args: ['--disable-gpu'] });

const onlyReads = (request) =>
  request.method() === 'GET' ? !request.url().includes('/dht/leave') : JSON.parse(request.postData()).op === 'get';

/** Runs `steps` on the page of `node`. Fails if the page throws, breaks its policy, writes, or asks another host. */
export async function visit(node, steps) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 720 } });
  page.setDefaultTimeout(PATIENCE_MS);
  const faults = [];
  page.on('pageerror', (error) => faults.push(error.stack));
  page.on('console', (message) => /Security.Policy|Trusted/.test(message.text()) && faults.push(message.text()));
  page.on('request', (request) => {
    if (!request.url().startsWith(`${node.url}/`) || !onlyReads(request)) faults.push(request.url());
  });
  try {
    await page.goto(`${node.url}/ui`);
    await steps(page);
  } finally {
    await page.close();
    assert.deepEqual(faults, []);
  }
}

/** Waits for a text or a pattern. The texts of several visible elements are joined by "|". */
export function shows(page, selector, expected) {
  const compare = expected instanceof RegExp ? assert.match : assert.equal;
  const elements = page.locator(`${selector}:visible`);
  return eventually(async () => compare((await elements.allTextContents()).join('|'), expected));
}

export async function listPrefix(page, prefix) {
  await page.getByLabel('Prefix', { exact: true }).fill(prefix);
  await page.keyboard.press('Enter');
}

export const selectKey = (page, name) => page.getByRole('option', { name, exact: true }).click();
export const screenshot = (page, name) =>
  page.screenshot({ path: `${process.env.UI_OUTPUT}/screenshots/${name}.png`, fullPage: true });

export async function checkFitsScreen(page) {
  const size = await page.$eval('html', (html) => ({ width: html.scrollWidth, height: html.scrollHeight }));
  assert.deepEqual(size, page.viewportSize());
}

export async function checkIsOnScreen(page, selector) {
  const { y, height } = await page.locator(selector).boundingBox();
  assert(y >= 0 && Math.floor(y + height) <= page.viewportSize().height, `${selector} is at ${y}, and ${height} high`);
}

export async function checkFitsTelephone(page) {
  await page.setViewportSize({ width: 360, height: 740 });
  const tooWide = (all) => all.filter((box) => box.scrollWidth > box.clientWidth).map((box) => box.id || box.tagName);
  assert.deepEqual(await page.$$eval('html, .panel, .scrolls', tooWide), []);
}
