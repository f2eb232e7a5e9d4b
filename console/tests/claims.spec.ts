// A page says only what it has checked.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { button, Configurations, dialog, editor, retype } from './configurations/support';
import { Cluster, WITH_LOGINS } from './harness/cluster';
import { expect, test } from './harness/fixtures';
import { rowsOf, searchFor, sideLink } from './harness/locators';

test('a frozen node is reported within 10 s, and the page no longer says that all is well', async ({ newUser }) => {
  const cluster = await Cluster.start(1, WITH_LOGINS);
  const user = await newUser(cluster);
  const { page } = user;
  try {
    await page.clock.install();
    await user.open({ path: '/?namespace=public' });
    const state = page.getByRole('banner').getByRole('status');
    const claims = page.getByText(/Nothing needs attention|all up/);
    await expect(state).toHaveText('Live');
    await expect(claims).toHaveCount(2);

    cluster.node(0).signal('SIGSTOP');
    // The clock of the page stands still at the bound, so a slow machine does not fail the test.
    await page.clock.pauseAt((await page.evaluate(() => Date.now())) + 1_000);
    for (let second = 1; second < 10; second++) await page.clock.runFor(1_000);
    await expect(state).toHaveText('Offline');
    await expect(page.getByRole('alert')).toContainText('This node does not answer');
    await expect(claims).toHaveCount(0);
    await page.clock.resume();
    await user.checkAccessibility();

    cluster.node(0).signal('SIGCONT');
    await expect(state).toHaveText('Live');
    await expect(page.getByText('all up')).toBeVisible();
  } finally {
    await page.goto('about:blank');
    await cluster.remove();
  }
});

test('a failed health check says what it has seen, and the overview notes it and a drain @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const servers = [200, 503].map((status) => createServer((_, response) => response.writeHead(status).end()));
  await Promise.all(servers.map((server) => once(server.listen(0, '127.0.0.1'), 'listening')));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  const [query, node] = [{ namespace, name: 'stock' }, cluster.node(2).address];
  await cluster.api('POST', 'namespace', { query: { namespace }, body: {} });
  try {
    for (const port of ports) await cluster.api('POST', 'instance', { query, body: { ip: '127.0.0.1', port } });
    await cluster.api('PUT', 'service/check', {
      query: { ...query, cluster: 'DEFAULT' },
      body: { kind: 'http', path: '/up' },
    });
    await cluster.api('PUT', 'node/drain', { query: { node } });
    await user.open();
    const notes = page.getByRole('region', { name: 'Notes' });
    await expect(notes).toContainText('stock has 1 unhealthy instance');
    await expect(notes).toContainText(`${node} is drained`);
    await user.open({ path: `/service?name=stock&instance=127.0.0.1:${ports[1]}@DEFAULT` });
    await expect(dialog(page)).toContainText('The check gets the HTTP status 503.');
    servers[1]?.close();
    await expect(dialog(page)).toContainText('The check cannot connect.', { timeout: 60_000 });
  } finally {
    await cluster.api('DELETE', 'node/drain', { query: { node } });
    for (const port of ports)
      await cluster.request('DELETE', 'instance', { query: { ...query, ip: '127.0.0.1', port } });
    for (const server of servers) server.close();
  }
});

test('a reader of prompts alone finds one, reads all of it, and sees its label move @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const query = { namespace, name: 'greeting' };
  const label = (version: string) =>
    cluster.api('PUT', 'ai/artifact/label', { query: { ...query, label: 'stable' }, body: { version } });
  for (const template of ['Hello', `\u3000\u3000你好${'word '.repeat(20_000)}the end`])
    await cluster.api('POST', 'ai/prompt', { query, body: { template } });
  await cluster.api('POST', 'ai/prompt', { query: { namespace, name: 'other' }, body: { template: 'Hello' } });
  await label('0.0.1');
  const resource = `${namespace}:*:ai/greeting`;
  await cluster.api('POST', 'permission', { query: { role: namespace, resource, action: 'r' } });
  const { token } = await cluster.api<{ token: string }>('POST', 'token', {
    query: { name: namespace },
    body: { roles: [namespace] },
  });
  await user.open({ token, path: '/prompts' });
  await expect(sideLink(page, 'Prompts')).toBeVisible();
  await searchFor(user, 'greet');
  const template = page.getByRole('region', { name: 'Template' });
  await expect(template).toContainText('more characters');
  await button(template, 'Read on').click();
  await expect(template).toContainText('the end');
  await expect(template.locator('.text-mark')).toHaveCount(0);
  await label('0.0.2');
  await template.page().getByRole('table', { name: 'Versions' }).scrollIntoViewIfNeeded();
  await expect(rowsOf(page, 'Versions')).toHaveText([/0\.0\.2.*stable/, /0\.0\.1/]);
  const seen = await cluster.api<{ items: { subject: { name: string } }[] }>('GET', 'events', {
    query: { namespace },
    token,
  });
  expect([...new Set(seen.items.map(({ subject }) => subject.name))]).toEqual(['greeting']);
});

test('a comparison names the one route that is missing, and a review an edit without effect @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const configurations = new Configurations(cluster, namespace);
  const routes = (...ids: string[]) => `routes:\n${ids.map((id) => `- id: ${id}\n  uri: lb://${id}\n`).join('')}`;
  await configurations.publish(routes('user', 'cart', 'pay'), 'a.yaml');
  await configurations.publish(routes('cart', 'pay'), 'b.yaml');
  await user.open({ path: '/compare?name=a.yaml&otherName=b.yaml' });
  await expect(rowsOf(page, 'Differences')).toHaveText([/1 difference/, /route user.*lb:\/\/user.*not set/s]);

  await configurations.publish('a=1\nb=1\na=2\n', 'twice.properties');
  await user.open({ path: '/configuration?name=twice.properties' });
  await expect(editor(page)).toContainText('a=1');
  await button(page, 'Edit').click();
  await retype(user, 1, 'a=3');
  await button(page, 'Review').click();
  await expect(dialog(page)).toContainText('The edit in line 1 has no effect: line 3 sets a again');
  await expect(dialog(page)).not.toContainText('No key changes');
});
