import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Cluster, WITH_LOGINS } from './harness/cluster';
import { expect, test } from './harness/fixtures';
import { rowsOf, searchFor, sideLink } from './harness/locators';
import { freePorts, program } from './harness/node';
import { expectOnlyText, hostile } from './hostile';

test('task 1: without Node, the printed URL shows three nodes, within a first load of 300 KB @long', async ({
  page,
  user,
}) => {
  const directory = mkdtempSync(join(tmpdir(), 'rollcall-console-'));
  for (const name of ['node', 'npm', 'npx'])
    writeFileSync(join(directory, name), '#!/bin/sh\nexit 127\n', { mode: 0o755 });
  const [port] = await freePorts(3);
  const flags = ['--port', String(port), '--', '--data-dir', join(directory, 'data'), '--drain-time', '200ms'];
  const script = spawn(join(import.meta.dirname, '../../scripts/run-cluster.sh'), flags, {
    env: { PATH: `${directory}:${process.env.PATH}`, TMPDIR: directory, ROLLCALL_BIN: program() },
  });
  const ended = once(script, 'exit');
  let output = '';
  for (const stream of [script.stdout, script.stderr]) stream.on('data', (text) => (output += text));
  try {
    await expect.poll(() => output, { timeout: 90_000, intervals: [200] }).toMatch(/^console: .*\n/m);
    await user.open({ url: /^console: (.*)/m.exec(output)?.[1], token: null, path: '/?namespace=public' });
    await expect(page.getByRole('link', { name: /^Nodes/ })).toHaveText(/3 \/ 3/);
    await expect(page.getByText('Logins are off')).toBeVisible();
    await expect(page.getByRole('region', { name: 'Whole cluster' })).toBeVisible();
    user.expectClicks(0);
    const sizes = await page.evaluate(() =>
      [...performance.getEntriesByType('navigation'), ...performance.getEntriesByType('resource')].map(
        (entry) => (entry as PerformanceResourceTiming).transferSize,
      ),
    );
    const bytes = sizes.reduce((sum, size) => sum + size);
    expect(bytes).toBeGreaterThan(100_000);
    expect(bytes).toBeLessThanOrEqual(300_000);
    await user.checkAccessibility();
  } finally {
    await page.goto('about:blank');
    script.kill();
    await ended;
    rmSync(directory, { recursive: true, force: true });
  }
});

test('the cluster page shows nodes, store and settings, checks agreement and sets a log level @long', async ({
  page,
  user,
  cluster,
}) => {
  await user.open({ path: '/cluster' });
  await expect(rowsOf(page, 'Nodes')).toHaveText(cluster.nodes.map(({ address }) => new RegExp(`${address}.*Up`)));
  await expect(rowsOf(page, 'Store').filter({ hasText: 'Leader' })).toHaveCount(1);
  await user.checkAccessibility();
  await page.getByRole('button', { name: 'Check agreement' }).click();
  await expect(page.getByRole('dialog')).toContainText('All nodes hold the same data.');
  await page.keyboard.press('Escape');

  const node = cluster.node(1).address;
  await page.getByRole('link', { name: node }).click();
  await page.getByRole('button', { name: 'Log level' }).click();
  await page.getByRole('radio', { name: 'warn' }).check();
  await page.getByLabel('Module').fill('rollcall_peer');
  await page.keyboard.press('Enter');
  await expect
    .poll(() => cluster.api('GET', 'node/log', { query: { node } }))
    .toMatchObject({ filter: /rollcall_peer=warn/ });
  await page.getByRole('link', { name: 'Settings' }).click();
  await expect(rowsOf(page, 'Settings').filter({ hasText: /^admin_password/ })).toHaveText([/^admin_passwordsecret/]);
  await expect(page.getByRole('main')).not.toContainText('password-of-the-tests');
});

test('task 8: each node shows the same subscribers, and names a dead node @long', async ({
  page,
  user,
  connect,
  cluster,
}) => {
  await (await connect()).register('orders', { ip: '10.0.8.1', port: 80 });
  for (const [node, application] of ['cart', 'checkout', 'reports'].entries()) {
    await (await connect({ node, application, ip: `10.0.8.1${node}` })).subscribe('orders');
  }
  const rows = rowsOf(page, 'Subscribers');
  for (const node of [2, 1, 0]) {
    await user.open({ node });
    await user.click(sideLink(page, 'Services'));
    await user.click(page.getByRole('table').getByRole('link', { name: 'orders' }));
    await user.click(page.getByRole('tab', { name: 'Subscribers' }));
    await expect(rows).toHaveText([
      /10.0.8.10cart.*Current/,
      /10.0.8.11checkout.*Current/,
      /10.0.8.12reports.*Current/,
    ]);
    user.expectClicks(3);
  }
  await cluster.node(2).stop();
  await expect(page.getByText(`Incomplete: no answer from ${cluster.node(2).address}.`)).toBeVisible();
  await expect(rows).toHaveText([/cart/, /checkout/]);
});

// A quick restart of all nodes sets the clock of a cluster ahead (docs/use/events.md), which other tests must not inherit.
const apart = test.extend({
  // biome-ignore lint/correctness/noEmptyPattern: Playwright reads the needed fixtures from this pattern
  cluster: async ({}, use) => {
    const cluster = await Cluster.start(3, WITH_LOGINS);
    await use(cluster).finally(() => cluster.remove());
  },
});

apart(
  'task 2: one search tells when and why an address vanished, after all nodes have restarted @long',
  async ({ page, user, connect, cluster }) => {
    const provider = await connect({ node: 1 });
    await provider.register('orders', { ip: '10.0.0.7', port: 8080 });
    const kinds = async () =>
      (await cluster.api<{ items: { kind: string }[] }>('GET', 'events', { query: { ip: '10.0.0.7' } })).items.map(
        ({ kind }) => kind,
      );
    await expect.poll(kinds).toContain('up');
    const closed = Date.now();
    provider.close();
    await expect.poll(kinds).toContain('down');
    const recorded = Date.now();
    await Promise.all(cluster.nodes.map((node) => node.stop('SIGTERM')));
    await cluster.startAll();

    await user.open();
    await searchFor(user, '10.0.0.7');
    const answer = page.locator('.why');
    await expect(answer).toContainText(/Gone.*orders.*10.0.0.7:8080.*Its connection was closed/);
    const time = answer.locator('time').first();
    await expect(time).toHaveText(/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC\+8$/);
    const since = Date.parse((await time.getAttribute('datetime')) ?? '');
    expect(since).toBeGreaterThanOrEqual(closed - 100);
    expect(since).toBeLessThanOrEqual(recorded);
    await expect(rowsOf(page, 'Timeline').filter({ hasText: 'left orders' })).toContainText('connection closed');
    user.expectClicks(2);
  },
);

test('a node says on each page that its lists are unconfirmed, and whom it does not hear @long', async ({
  page,
  user,
}) => {
  let hidesSilent = false;
  await page.route(/rollcall\/v1\/nodes\?/, async (route) => {
    const json = await (await route.fetch()).json();
    const unconfirmed = { since: new Date().toISOString(), hidesSilent, unheard: [hostile('a', 60), 'b:8848'] };
    for (const node of json.items) if (node.asked) Object.assign(node.report, { minority: true, unconfirmed });
    await route.fulfill({ json });
  });
  await user.open({ path: '/services' });
  await expect(page.getByText('It keeps silent instances')).toContainText(', b:8848.');
  await expect(page.getByText('This node is cut off')).toHaveCount(0);
  await expectOnlyText(page, 'a');
  await user.checkAccessibility();
  hidesSilent = true;
  await page.reload();
  await expect(page.getByText('It hides silent instances')).toBeVisible();
  await page.getByRole('button', { name: '中文' }).click();
  await expect(page.getByText('无心跳的实例已被隐藏')).toContainText('、b:8848。');
  await page.unrouteAll({ behavior: 'ignoreErrors' });
});
