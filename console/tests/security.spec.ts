import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Page } from '@playwright/test';
import { Cluster } from './harness/cluster';
import { expect, test } from './harness/fixtures';
import { rowsOf, sideLink } from './harness/locators';
import { expectOnlyText, HOSTILE, hostile } from './hostile';

async function csvOf(page: Page): Promise<string> {
  const download = page.waitForEvent('download');
  await page.getByRole('button', { name: 'CSV' }).click();
  return readFileSync(await (await download).path(), 'utf8');
}

test('what clients choose stays text on each page and in CSV', async ({ page, user, connect, cluster, namespace }) => {
  test.slow();
  // Groups and clusters can only be long: the node takes no markup in them.
  const [name, group, ip] = [hostile('name', 380), 'G'.repeat(128), hostile('ip', 128)];
  const clusterName = 'C'.repeat(64);
  const client = await connect({ ip, application: hostile('application', 5_000), sdk: hostile('sdk', 5_000) });
  const metadata = { [hostile('key', 100)]: `\r\n\u001b${hostile('value', 800)}` };
  await client.register(name, { ip, port: 80, metadata, clusterName }, group);
  await client.subscribe(name, group);
  await (await connect({ ip: '10.0.12.1', application: hostile('caller', 5_000) })).subscribe(name, group);
  const service = { namespace, group, name };
  await cluster.api('PATCH', 'instances', {
    query: { ...service, ip },
    body: { action: 'disable', reason: hostile('reason', 250) },
  });
  await cluster.api('PATCH', 'service', { query: service, body: { metadata } });

  const at = (path: string, more = {}) => `${path}?${new URLSearchParams({ ...service, ...more })}`;
  const pages: [path: string, ...labels: string[]][] = [
    ['/', 'name', 'ip', 'reason'],
    ['/services', 'name'],
    [at('/service'), 'name', 'ip', 'reason'],
    [at('/service', { instance: `${ip}:80@${clusterName}` }), 'key', 'value', 'reason'],
    [at('/service', { tab: 'timeline' }), 'ip', 'reason'],
    [at('/service', { tab: 'subscribers' }), 'application', 'caller'],
    [at('/service', { tab: 'callers' }), 'caller'],
    [at('/service', { tab: 'settings' }), 'key', 'value'],
    [`/instances?text=${encodeURIComponent(HOSTILE)}`, 'name', 'ip'],
    [`/address?ip=${encodeURIComponent(ip)}`, 'name', 'ip', 'application'],
    ['/clients', 'application'],
    ['/clients?tab=requests&text=onerror', 'application', 'ip'],
    ['/timeline', 'name', 'ip', 'reason'],
    ['/graph', 'name', 'caller'],
    ['/overrides', 'name', 'ip', 'reason'],
  ];
  const url = await cluster.consoleUrl();
  for (const [path, ...labels] of pages) {
    await page.setViewportSize({ width: 1280, height: 800 });
    await user.open({ url, path, token: path === '/' ? undefined : null });
    await expectOnlyText(page, ...labels);
    if (['/services', '/clients', '/timeline', '/graph'].includes(path)) await user.checkAccessibility();
    await page.setViewportSize({ width: 390, height: 800 });
    await expectOnlyText(page);
  }
  await page.setViewportSize({ width: 1280, height: 800 });
  await page.keyboard.press('Control+k');
  await page.getByRole('combobox', { name: 'Search' }).fill('onerror');
  await expect(page.getByRole('option', { name: /Application/ }).first()).toBeVisible();
  await expectOnlyText(page, 'name', 'caller');
  await user.checkAccessibility();
  await page.keyboard.press('Escape');

  for (const path of ['/services', at('/service'), '/timeline']) {
    await user.open({ url, path, token: null });
    const csv = await csvOf(page);
    expect(csv).toContain(`"'${name.replaceAll('"', '""')}"`);
    // Each cell is quoted, and none begins a formula.
    expect(csv.replace(/"(?![=+\-@\t\r])(?:[^"]|"")*"(?:,|\r\n)/g, '')).toBe('\ufeff');
  }
});

test('a reader sees actions disabled with the right that they need, and no other namespace @long', async ({
  page,
  user,
  connect,
  cluster,
  namespace,
}) => {
  await (await connect()).register('orders', { ip: '10.0.13.1', port: 80 });
  await (await connect({ namespace: `${namespace}-secret`, ip: '10.0.13.1', application: 'vault' })).register('vault', {
    ip: '10.0.13.1',
    port: 81,
  });
  await cluster.api('POST', 'permission', { query: { role: namespace, resource: `${namespace}:*:*`, action: 'r' } });
  const { token } = await cluster.api<{ token: string }>('POST', 'token', {
    query: { name: namespace },
    body: { roles: [namespace] },
  });
  await user.open({ token, path: '/address?ip=10.0.13.1' });
  await expect(rowsOf(page, 'Registers')).toHaveText([/orders/]);
  await expect(rowsOf(page, 'Timeline').filter({ hasText: 'joined' })).toHaveText([/orders/]);
  await expect(page.locator('body')).not.toContainText('vault');

  await rowsOf(page, 'Registers').getByRole('link').first().click();
  const disable = page.getByRole('button', { name: 'Disable' });
  await expect(disable).toBeDisabled();
  await disable.hover();
  await expect(page.getByRole('tooltip')).toHaveText(`Needs the right: write in ${namespace}`);
  await page.getByRole('button', { name: 'Close' }).click();

  user.expectStatus(403);
  await sideLink(page, 'Cluster').click();
  await expect(page.getByText('You have no right to see this')).toBeVisible();
  await expect(page).toHaveURL(/#\/cluster/);
});

/** Tries each way in which a page can make a browser send a change, or show the console in a frame. */
async function attack(page: Page, console: string, namespace: string): Promise<void> {
  await page.evaluate(
    async ([console, namespace]) => {
      const url = `${console}rollcall/v1/service?namespace=${namespace}&name=planted`;
      const request: RequestInit = { method: 'POST', credentials: 'include', body: '{}' };
      const headers = { 'Content-Type': 'application/json', 'X-Rollcall-Request': '1' };
      await Promise.allSettled([fetch(url, { ...request, mode: 'no-cors' }), fetch(url, { ...request, headers })]);
      document.body.innerHTML = `<form method=post enctype=text/plain action="${url}" target=result>
        <input name='{"metadata":{"a":"' value='"}}'></form><iframe name=result></iframe><iframe id=framed></iframe>`;
      const loaded = [...document.querySelectorAll('iframe')].map(
        (frame) => new Promise((done) => frame.addEventListener('load', done)),
      );
      document.forms[0]?.submit();
      document.querySelector('#framed')?.setAttribute('src', console ?? '');
      await Promise.all(loaded);
    },
    [console, namespace],
  );
  expect(page.frames().map((frame) => frame.url())).not.toContain(console);
}

test('a foreign page changes nothing, with a session in the browser or without logins @long', async ({
  page,
  user,
  cluster,
  namespace,
}) => {
  const server = createServer((_, response) =>
    response.setHeader('Content-Type', 'text/html').end('<title>foreign</title>'),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const open = await Cluster.start(1, []);
  try {
    await user.open({ path: '/services' });
    const foreign = await page.context().newPage();
    for (const target of [cluster, open]) {
      await target.api('POST', 'namespace', { query: { namespace }, body: {} });
      // Another port of the same host is the same site, so the browser sends the cookie.
      for (const host of ['foreign.test', '127.0.0.1']) {
        await foreign.goto(`http://${host}:${port}/`);
        await attack(foreign, `${target.node(0).origin}/nacos/`, namespace);
      }
      expect(await target.api('GET', 'services', { query: { namespace } })).toMatchObject({ items: [] });
    }
    await foreign.close();
    expect(user.takeFaults().filter((fault) => !fault.startsWith('request to'))).toEqual([]);
    // The same request works for the console itself.
    const status = await page.evaluate(async (namespace) => {
      const headers = { 'Content-Type': 'application/json', 'X-Rollcall-Request': '1' };
      return (
        await fetch(`rollcall/v1/service?namespace=${namespace}&name=planted`, { method: 'POST', headers, body: '{}' })
      ).status;
    }, namespace);
    expect(status).toBe(200);
  } finally {
    server.close();
    await open.remove();
  }
});
