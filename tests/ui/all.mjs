// All tests run in one process, because they share a browser.
import { after, describe } from 'node:test';

import { activityTests } from './activity_tests.mjs';
import { browser } from './browser.mjs';
import { clusterTests } from './cluster_tests.mjs';
import { keyTests } from './key_tests.mjs';
import { outageTests } from './outage_tests.mjs';
import { sequenceTests } from './sequence_tests.mjs';
import { tokenTests } from './token_tests.mjs';
import { watchTests } from './watch_tests.mjs';

describe('the page', () => {
  after(() => browser.close());
  // The tests mostly wait for the page's next request, so two can share a processor.
  if (process.env.UI_FORM !== 'long') {
    describe('keys', { concurrency: 2 }, keyTests);
    describe('tokens', tokenTests);
  }
  if (process.env.UI_FORM !== 'short') {
    describe('cluster', { concurrency: 2 }, clusterTests);
    describe('outages', { concurrency: 2 }, outageTests);
    describe('activity', { concurrency: 2 }, activityTests);
    describe('sequences', { concurrency: 2 }, sequenceTests);
    describe('watches', watchTests);
  }
});
