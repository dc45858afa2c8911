// Members, partitions and curves, while nodes come and go.
import assert from 'node:assert/strict';
import { it } from 'node:test';

import { checkFitsScreen, checkFitsTelephone, screenshot, selectKey, shows, visit } from './browser.mjs';
import { eventually } from './eventually.mjs';
import { startCluster, startNode } from './nodes.mjs';

const styles = (page, selector, name) =>
  page.$$eval(selector, (all, property) => all.map((box) => getComputedStyle(box)[property]), name);

async function partitionsInBar(page, condition) {
  return (await styles(page, `.segment.${condition}`, 'flexGrow')).reduce((sum, count) => sum + Number(count), 0);
}

export function clusterTests() {
  it('shows three nodes and their traffic, in light and dark', async (test) => {
    const [a] = await startCluster(test, ['a', 'b', 'c']);
    await a.write({ key: 'greeting', value: 'hello' });
    await visit(a, async (page) => {
      await shows(page, '#health', 'Healthy');
      await shows(page, '#member-rows bdi', 'a|b|c');
      await shows(page, '#member-totals', /^3 active · 1 entry · [1-9].* · all data only in memory/);
      await eventually(async () => assert.equal(await partitionsInBar(page, 'healthy'), 64));
      const colours = (selector) => styles(page, selector, 'backgroundColor');
      await eventually(async () => assert.deepEqual(await colours('.segment'), await colours('#members .swatch')));

      await selectKey(page, 'greeting');
      const { primary, backups } = await a.get('/dht/where?key=greeting');
      await shows(page, '#entry-facts bdi', [primary, ...backups].join('|'));
      await shows(page, '#requests .legend', /this node 0$/); // The page's own requests do not count.
      await eventually(async () => {
        await (await fetch(`${a.url}/kv/greeting`)).text();
        assert.match(await page.textContent('#requests .legend'), /cluster [1-9].*this node [1-9]/);
        assert.match(await page.textContent('#member-rows'), /[1-9]\/s|\d0\/s/);
        assert.match(await page.getAttribute('#latency .curve', 'd'), /L/);
      });

      await checkFitsScreen(page);
      await screenshot(page, 'three-light');
      const light = await colours('body');
      await page.emulateMedia({ colorScheme: 'dark' });
      assert.notDeepEqual(await colours('body'), light);
      await checkFitsTelephone(page);
      await screenshot(page, 'three-dark-telephone');
    });
  });

  it('shows the rate and the remaining time of a move', async (test) => {
    const a = await startNode(test, { 'move-rate': '50K' });
    await a.write(...Array.from({ length: 300 }, (_, i) => ({ key: `key${i}`, value: 'v'.repeat(10_000) })));
    await visit(a, async (page) => {
      const b = await startNode(test, { name: 'b', join: a.address });
      await shows(page, '#move', /^Copying: about \S+ [KM]iB to go, \S+ KiB\/s, .+ s left$/);
      await screenshot(page, 'move');
      await checkFitsTelephone(page);
      await b.kill();
      await shows(page, '#move', '');
    });
  });

  it('shows a killed member and its unserved partitions', async (test) => {
    const [a, , c] = await startCluster(test, ['a', 'b', 'c'], { replicas: 1 });
    await visit(a, async (page) => {
      await shows(page, '#health', 'Healthy');
      await c.kill();
      await shows(page, '#member-rows > :first-child', /^cdown/);
      await shows(page, '#health', 'Partitions unserved');
      await shows(page, '#alert', /^2\d partitions are not served\. Start "c", .* Runbook: troubleshooting\.md$/);
      await eventually(async () => {
        assert.equal(await partitionsInBar(page, 'unserved'), (await a.get('/dht/status')).partitions.unserved);
      });
      await screenshot(page, 'kill');
    });
  });

  it('says when its node has lost the majority', async (test) => {
    const [a, b, c] = await startCluster(test, ['a', 'b', 'c']);
    await visit(a, async (page) => {
      await shows(page, '#health', 'Healthy');
      await Promise.all([b.kill(), c.kill()]);
      await shows(page, '#health', 'No majority');
      await shows(page, '#alert', /2 of these voters: a, b, c\. Start the missing voters.* Runbook: recovery\.md$/);
      await shows(page, '#member-totals', /^1 no-lease · 2 unknown/);
      await shows(page, '#member-rows .good', '');
      await screenshot(page, 'no-majority');
    });
  });

  it('says when its node hangs or ends, and goes on when the node is back', async (test) => {
    const node = await startNode(test);
    await visit(node, async (page) => {
      await shows(page, '#health', 'Healthy');
      node.child.kill('SIGSTOP');
      await shows(page, '#alert', /^No answer from .* The figures are from \d/);
      await screenshot(page, 'lost');
      node.child.kill('SIGCONT');
      await shows(page, '#health', 'Healthy');
      await node.kill();
      await shows(page, '#health', 'No answer');
      await startNode(test, { name: 'again', port: node.port });
      await shows(page, 'main:not(.stale) #partition-bar bdi', 'again');
      await shows(page, '#alert', '');
    });
  });

  it('warns while the loss of one zone would stop the cluster', async (test) => {
    const first = await startNode(test, { zone: 'east' });
    await startNode(test, { name: 'b', zone: 'west', join: first.address });
    await visit(first, async (page) => {
      await shows(page, '#health', 'Healthy · 1 warning');
      await shows(page, '#notice', /one more zone/);
      await screenshot(page, 'two-zones');
      const third = await startNode(test, { name: 'c', zone: 'north', join: first.address });
      await shows(page, '#health', 'Healthy');
      await shows(page, '#member-rows tr:last-child', / in north/);
      await third.kill();
      await shows(page, '#alert', '"c" is down. Start "c", or check the network. Runbook: recovery.md');
      assert.doesNotMatch(await page.textContent('body'), /forget/);
      await shows(page, '#notice', /^Degraded since \d.* Not serving: c\.\s+One more failure can stop all requests/);
      await screenshot(page, 'zone-down');
    });
  });

  it('shows a node that has no cluster yet', async (test) => {
    const seeker = await startNode(test, { join: '127.0.0.1:1,127.0.0.1:2' });
    await visit(seeker, (page) => shows(page, '#health', 'No cluster'));
  });

  it('says that its node has left the cluster', async (test) => {
    const [a, b] = await startCluster(test, ['a', 'b', 'c']);
    await visit(a, async (page) => {
      await shows(page, '#health', 'Healthy');
      assert.equal((await fetch(`${a.url}/dht/leave`, { method: 'POST' })).status, 200);
      await shows(page, '#alert', /has left its cluster/);
      await shows(page, '#health.bad', 'Left cluster');
      await shows(page, '#notice', '');
      await shows(page, '.panel', '');
      await screenshot(page, 'left');
      assert.equal((await fetch(`${a.url}/dht/join`, { method: 'POST', body: b.address })).status, 200);
      await shows(page, '#member-rows bdi', 'a|b|c');
    });
  });

  it('names the login of a proxy', async (test) => {
    await visit(await startNode(test), async (page) => {
      await page.route('**/dht/status', (route) => route.fulfill({ contentType: 'text/html', body: 'Sign in' }));
      await shows(page, '#alert', /^A proxy asks for a login/);
    });
  });

  it('does not take the 503 of a proxy for the answer of a node', async (test) => {
    await visit(await startNode(test), async (page) => {
      let answer;
      await page.route('**/dht/status', (route) => (answer ? route.fulfill(answer) : route.continue()));
      for (answer of [
        { status: 503, body: 'upstream connect error' },
        { status: 500, json: { error: 'Internal Server Error', message: 'Nothing was changed.' } },
      ]) {
        await page.locator('#alert', { hasText: `status ${answer.status} without an error code of dhtd` }).waitFor();
      }
    });
  });

  // A real move may be over between two requests of the page, so this test supplies the node's answers.
  it('shows a join, and one troubled partition of 16384', async (test) => {
    const healthy = { state: 'healthy', moving: false, primary: 'a' };
    const troubles = [{ moving: true }, { state: 'under_replicated' }, { state: 'unserved', primary: 'b' }];
    const partitions = Array.from({ length: 16384 }, (_, index) => ({ ...healthy, ...troubles[index] }));
    const node = await startNode(test);
    await visit(node, async (page) => {
      await page.route('**/dht/partitions', (route) => route.fulfill({ json: { partitions } }));
      const operations = [{ kind: 'join', node: 'b', done: 1, total: 4 }];
      const status = { ...(await node.get('/dht/status')), operations };
      await page.route('**/dht/status', (route) => route.fulfill({ json: status }));
      await page.reload();
      assert.equal(await page.getByLabel('join of b').evaluate((bar) => bar.position), 0.25);
      await page.getByRole('img', { name: 'a: 16381 healthy, 1 moving, 1 under-replicated' }).waitFor();
      assert.deepEqual(await styles(page, '.segment:not(.healthy)', 'width'), ['3px', '3px', '3px']);
    });
  });

  it('shows large partitions by size on request', async (test) => {
    const node = await startNode(test);
    await visit(node, async (page) => {
      await shows(page, '#health', 'Healthy');
      assert.equal(await page.getByLabel('all copies by size').isVisible(), false);
      const sizes = { largest: [{ partition: 7, bytes: 3 << 20 }, { partition: 2, bytes: 1 << 20 }], usual_bytes: 0 };
      const status = { ...(await node.get('/dht/status')), partition_sizes: sizes };
      await page.route('**/dht/status', (route) => route.fulfill({ json: status }));
      await page.getByLabel('all copies by size').check();
      await page.getByTitle(/^Partition 7: 3/).waitFor();
      const [first, second] = (await styles(page, '.segment.large', 'width')).map(parseFloat);
      assert.equal(Math.round(first / second), 3);
      await checkFitsScreen(page);
    });
  });

  it('shows the server\'s ranking, and all else as a notice', async (test) => {
    const node = await startNode(test);
    await visit(node, async (page) => {
      await shows(page, '#health', 'Healthy');
      const healthy = await node.get('/dht/status');
      let changes = { possible_loss: 'Later writes may be lost.' };
      await page.route('**/dht/status', (route) => route.fulfill({ json: { ...healthy, ...changes } }));
      await shows(page, '#notice', 'Later writes may be lost.');
      await shows(page, '#health', 'Healthy');
      await checkFitsScreen(page);

      const health = (level, faults, risks = []) => ({ level, faults, risks, advice: [] });
      changes = {
        health: health('bad', [], ['puts are refused']),
        warnings: Array(3).fill({ kind: 'puts_refused', message: 'b is full.' }),
      };
      await shows(page, '#health.bad', 'Healthy · puts are refused');
      await shows(page, '#notice', 'b is full. The same holds for 2 more members.');

      changes = {
        health: health('bad', [{ kind: 'damaged_file', message: 'Keep a.', runbook: 'integrity.md' }], ['copies differ']),
        copy_faults: [{ kind: 'damaged', node: 'a', message: 'Keep a.' }, { kind: 'different', message: 'Check c.' }],
      };
      await shows(page, '#health', 'Damaged file · copies differ');
      await shows(page, '#alert', 'Keep a. Runbook: integrity.md');
      await shows(page, '#notice', 'Check c.');
      await shows(page, '#member-totals', /^1 damaged/);
      await screenshot(page, 'damaged');

      const [own] = healthy.members;
      const excluded = { ...own, state: 'down', lease: false, excluded: true, waits_for: 'a faster disk' };
      changes = {
        health: health('warning', [{ kind: 'excluded', message: 'b excluded.' }]),
        symptoms: [{ message: 'b excluded' }, ...Array(7).fill({ message: 'b: sync pending' })],
        members: [own, { ...excluded, name: 'b', id: '2' }],
      };
      await shows(page, '#health', 'Excluded');
      await shows(page, '#notice', /^(b: sync pending. ){5}And 2 more.$/);
      await shows(page, '#member-rows > :first-child', /^bexcluded waits for a faster disk/);
      await shows(page, '#member-totals', /^1 excluded · 1 active/);
      await screenshot(page, 'excluded');
    });
  });

  it('computes rate and latency from the histograms of both protocols', async (test) => {
    const metrics = (...counts) => ['http', 'redis'].flatMap((protocol) => ['1', '5', '+Inf'].map(
      (bound, index) => `dhtd_request_duration_seconds_bucket{protocol="${protocol}",le="${bound}"} ${counts[index]}`,
    )).join('\n');
    await visit(await startNode(test), async (page) => {
      const between = (...texts) => page.evaluate(async ([older, newer]) => {
        const { parseMetrics, trafficBetween } = await import('./metrics.js');
        return trafficBetween(parseMetrics(older, 0), parseMetrics(newer, 2000));
      }, texts);
      assert.deepEqual(await between(metrics(5, 5, 5), metrics(30, 80, 105)), { rate: 100, median: 3, p99: 5 });
      assert.deepEqual(await between(metrics(5, 5, 5), metrics(1, 1, 1)), { rate: null, median: null, p99: null });
    });
  });

  it('shows used and free memory, the version and the vote, and a single latency', async (test) => {
    const node = await startNode(test, { 'max-memory': '4M' });
    await node.write({ key: 'large', value: 'v'.repeat(1 << 20) });
    await visit(node, async (page) => {
      await shows(page, '#member-rows tr', /\d\.\d+\.\d+ · voter.*MiB · [\d.]+ MiB free$/);
      assert.match(await page.getAttribute('#member-rows td:last-child .gauge', 'style'), /--share: 3\d\./);
      await (await fetch(`${node.url}/kv/absent`)).text();
      await eventually(async () => assert.match(await page.getAttribute('#latency .dots', 'd'), /^M/));
      await shows(page, '#requests .legend', /this node 0$/);
      await shows(page, '#latency .legend', /^median \d/);
    });
  });

  it('shows thirty nodes on one screen', async (test) => {
    const names = Array.from({ length: 30 }, (_, index) => `n${index + 1}`);
    const [first] = await startCluster(test, names, { partitions: 128, lease: 3000 });
    await visit(first, async (page) => {
      await shows(page, '#member-rows bdi', names.join('|'));
      await eventually(async () => assert.equal(new Set(await styles(page, '.segment', 'backgroundColor')).size, 30));
      await checkFitsScreen(page);
      assert(await page.$eval('#members .scrolls', (box) => box.scrollHeight === box.clientHeight));
      await screenshot(page, 'thirty');
      await checkFitsTelephone(page);
      await screenshot(page, 'thirty-telephone');
    });
  });
}
