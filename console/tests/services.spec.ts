import { exec } from 'node:child_process';
import { promisify } from 'node:util';
import type { Locator } from '@playwright/test';
import { expect, test } from './harness/fixtures';
import { rowsOf, searchFor, sideLink } from './harness/locators';

test('task 3: one search shows what runs on an address, and what it uses @long', async ({ page, user, connect }) => {
  // It connects from another address than it registers, as in a container.
  const application = await connect({ node: 1, ip: '172.17.0.2', application: 'shop' });
  await application.register('cart', { ip: '10.0.3.1', port: 8080 });
  await application.register('orders', { ip: '10.0.3.1', port: 8081 });
  await application.subscribe('payments');
  await application.listen('cart.yaml');
  const neighbour = await connect({ ip: '10.0.3.10' });
  await neighbour.register('search', { ip: '10.0.3.10', port: 8080 });
  await neighbour.subscribe('users');

  await user.open();
  await searchFor(user, '10.0.3.1');
  await expect(rowsOf(page, 'Registers')).toHaveText([/10.0.3.1:8080cartHealthy/, /10.0.3.1:8081ordersHealthy/]);
  await expect(rowsOf(page, 'Subscribers')).toHaveText([/^payments/]);
  await expect(rowsOf(page, 'Clients')).toContainText(['shop']);
  await expect(rowsOf(page, 'Listens to')).toHaveText([/cart.yaml/]);
  user.expectClicks(2);
});

test('task 4: the overview names the service without a healthy instance, and since when @long', async ({
  page,
  user,
  connect,
}) => {
  const provider = await connect({ node: 2 });
  await provider.register('ledger', { ip: '10.0.4.1', port: 8080 });
  await provider.register('ledger-reports', { ip: '10.0.4.2', port: 8080 });
  const before = Date.now();
  await provider.register('ledger', { ip: '10.0.4.1', port: 8080, healthy: false });

  await user.open();
  const problems = page.getByRole('region', { name: 'Needs attention' }).getByRole('link', { name: /ledger/ });
  await expect(problems).toHaveText([/^ledger has no healthy instance/]);
  const since = Date.parse((await problems.locator('time').getAttribute('datetime')) ?? '');
  expect(since).toBeGreaterThanOrEqual(before - 100);
  expect(since).toBeLessThanOrEqual(Date.now());
  await expect(page.getByRole('figure').first()).toBeVisible();
  await user.checkAccessibility();
  await user.click(problems);
  await expect(rowsOf(page, 'Instances')).toHaveText([/10.0.4.1:8080Unhealthy/]);
  user.expectClicks(1);
});

test('task 5: one search finds all instances with a pair of metadata @long', async ({ page, user, connect }) => {
  const provider = await connect();
  await provider.registerAll('orders', [
    { ip: '10.0.5.1', port: 80, metadata: { version: '2.1' } },
    { ip: '10.0.5.2', port: 80, metadata: { version: '2.10' } },
  ]);
  const others = Object.fromEntries([...'abcdefgh'].map((key) => [key, 'a value that takes room']));
  await provider.register('cart', { ip: '10.0.5.3', port: 80, metadata: { ...others, version: '2.1' } });

  await user.open();
  await searchFor(user, 'version=2.1');
  await expect(rowsOf(page, 'Instances')).toHaveText([/10.0.5.3:80cart/, /10.0.5.1:80orders/]);
  await expect(rowsOf(page, 'Instances').locator('mark')).toHaveText(['version=2.1', 'version=2.1']);
  await expect(page.locator('mark').first()).toBeInViewport({ ratio: 1 });
  user.expectClicks(2);
});

test('task 6: a quarantine of 10 minutes shows that all subscribers acknowledge it @long', async ({
  page,
  user,
  connect,
  cluster,
  namespace,
}) => {
  await (await connect()).registerAll('orders', [
    { ip: '10.0.6.1', port: 80 },
    { ip: '10.0.6.2', port: 80 },
  ]);
  const subscribers = await Promise.all([0, 1, 2].map((node) => connect({ node, ip: `10.0.6.10${node}` })));
  const lists = () => subscribers.map((subscriber) => subscriber.lists.get('orders')?.join());
  for (const subscriber of subscribers) await subscriber.subscribe('orders');
  await expect.poll(lists).toEqual(Array(3).fill('10.0.6.1:80,10.0.6.2:80'));
  const wake = subscribers[2]?.hang();

  await user.open();
  await user.click(sideLink(page, 'Services'));
  await user.click(page.getByRole('table').getByRole('link', { name: 'orders' }));
  await user.click(rowsOf(page, 'Instances').filter({ hasText: '10.0.6.1' }));
  await user.click(page.getByRole('button', { name: 'Quarantine' }));
  const dialog = page.getByRole('dialog', { name: 'Quarantine 10.0.6.1:80' });
  await expect(dialog.getByLabel('10 min')).toBeChecked();
  await user.type('slow disk');
  await user.press('Enter');
  await expect(dialog).toContainText('2 of 3 subscribers have the current list');
  wake?.();
  await expect(dialog).toContainText('3 of 3 subscribers have the current list');
  expect(lists()).toEqual(Array(3).fill('10.0.6.2:80'));
  await user.checkAccessibility();
  await user.click(dialog.getByRole('button', { name: 'Done' }));
  await expect(page.getByRole('dialog')).toContainText('Requested by nacos. “slow disk”');
  user.expectClicks(7);

  type Overrides = { items: { kind: string; since: string; until: string }[] };
  const { items } = await cluster.api<Overrides>('GET', 'overrides', { query: { namespace } });
  expect(
    items.map(({ kind, since, until }) => [kind, Math.round((Date.parse(until) - Date.parse(since)) / 60_000)]),
  ).toEqual([['quarantine', 10]]);
});

test('task 7: what a colleague has disabled is found and enabled @long', async ({
  page,
  user,
  connect,
  cluster,
  namespace,
}) => {
  const client = await connect();
  await client.register('orders', { ip: '10.0.7.1', port: 80 });
  await client.register('cart', { ip: '10.0.7.2', port: 80 });
  await client.subscribe('orders');
  const colleague = `colleague-${namespace}`;
  const { token } = await cluster.api<{ token: string }>('POST', 'token', {
    query: { name: colleague },
    body: { roles: ['ROLE_OPERATOR'] },
  });
  await cluster.api('PATCH', 'instances', {
    token,
    query: { namespace, ip: '10.0.7.1' },
    body: { action: 'disable', reason: 'kernel update' },
  });
  await expect.poll(() => client.lists.get('orders')).toEqual([]);

  await user.open({ node: 1 });
  await expect(page.getByRole('listitem').filter({ hasText: 'was disabled' })).toHaveText(/“kernel update”[^→]*$/);
  await user.click(sideLink(page, 'Overrides'));
  const rows = rowsOf(page, 'Overrides');
  await expect(rows).toHaveText([new RegExp(`orders10.0.7.1:80Disabled.*${colleague}kernel update`)]);
  await user.checkAccessibility();
  await user.click(rows.getByRole('button', { name: 'Enable' }));
  await user.click(page.getByRole('dialog').getByRole('button', { name: 'Enable' }));
  await expect.poll(() => client.lists.get('orders')).toEqual(['10.0.7.1:80']);
  await expect(page.getByText('This namespace has no overrides')).toBeVisible();
  user.expectClicks(3);
});

test('task 9: the open page of a service shows that a provider has stopped, and why', async ({
  page,
  user,
  connect,
}) => {
  await (await connect()).register('orders', { ip: '10.0.9.1', port: 80 });
  const provider = await connect({ node: 2 });
  await provider.register('orders', { ip: '10.0.9.2', port: 80 });
  await user.open({ path: '/service?name=orders' });
  await expect(rowsOf(page, 'Instances')).toHaveCount(2);
  await expect(page.getByRole('banner').getByRole('status')).toHaveText('Live');

  provider.close();
  await expect(rowsOf(page, 'Instances')).toHaveText([/10.0.9.1/]);
  const latest = page.getByRole('region', { name: 'Latest changes' }).getByRole('listitem').first();
  await expect(latest).toContainText(/10.0.9.2:80 left orders.*connection closed/);
  user.expectClicks(0);
});

test('rows stay under the pointer, and the URL restores filter, scroll position and drawer @long', async ({
  page,
  user,
  connect,
}) => {
  const provider = await connect();
  const instances = Array.from({ length: 400 }, (_, index) => ({ ip: '10.0.10.2', port: 1000 + index }));
  await provider.registerAll('orders', instances);
  await user.open({ path: '/service?name=orders&text=10.0.10.0/24' });
  const rows = rowsOf(page, 'Instances');
  await rows.first().hover();
  await (await connect()).register('orders', { ip: '10.0.10.1', port: 80 });
  const news = page.getByRole('button', { name: '1 new' });
  await expect(news).toBeVisible();
  await expect(rows.first()).toContainText('10.0.10.2:1000');
  await news.click();
  await expect(rows.first()).toContainText('10.0.10.1:80');
  expect(await rows.count()).toBeLessThan(60);

  await page.mouse.wheel(0, 100 * 32);
  const hundredth = page.getByRole('table').getByRole('link', { name: '10.0.10.2:1100' });
  await expect(hundredth).toBeInViewport();
  await sideLink(page, 'Overrides').click();
  await expect(page.getByRole('heading', { name: 'Overrides' })).toBeVisible();
  await page.goBack();
  await expect(hundredth).toBeInViewport();
  await expect(page.getByRole('searchbox')).toHaveValue('10.0.10.0/24');

  await hundredth.focus();
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  await expect(page.getByRole('dialog', { name: '10.0.10.2:1101' })).toBeVisible();
  await page.reload();
  await expect(page.getByRole('dialog', { name: '10.0.10.2:1101' })).toContainText('Healthy');
  await page.keyboard.press('Escape');
  await expect(page.getByRole('dialog')).toHaveCount(0);
  await page.dispatchEvent('body', 'keydown', { key: '/', isComposing: true });
  await expect(page.getByRole('searchbox')).not.toBeFocused();
  await page.keyboard.press('/');
  await expect(page.getByRole('searchbox')).toBeFocused();
});

test('a persistent service is created, filled, changed and removed @long', async ({
  page,
  user,
  cluster,
  namespace,
}) => {
  const dialog = page.getByRole('dialog');
  const confirm = (name: string) => dialog.getByRole('button', { name, exact: true }).click();
  await cluster.api('POST', 'namespace', { query: { namespace }, body: {} });
  await user.open({ path: '/services' });
  await expect(page.getByText(`spring.cloud.nacos.discovery.namespace=${namespace}`)).toBeVisible();
  await page.getByRole('button', { name: 'Create service' }).click();
  await dialog.getByLabel('Name', { exact: true }).fill('database');
  await dialog.getByLabel('For persistent instances').check();
  await confirm('Create');
  for (const port of [cluster.node(0).port, cluster.node(1).port]) {
    await page.getByRole('button', { name: 'Add instance' }).click();
    await dialog.getByLabel('IP address').fill('127.0.0.1');
    await dialog.getByLabel('Port').fill(String(port));
    await confirm('Add instance');
    await expect(dialog).toHaveCount(0);
  }
  await expect(rowsOf(page, 'Instances')).toHaveCount(2);

  await page.getByLabel('Select all').check();
  await page.getByRole('button', { name: 'Weight' }).and(page.locator('.button')).click();
  await dialog.getByRole('spinbutton').fill('0.5');
  await confirm('Save');
  await confirm('Done');
  await expect(rowsOf(page, 'Instances')).toHaveText([/1 → 0\.5/, /1 → 0\.5/]);

  await page.getByLabel('Select all').check();
  await page.getByRole('button', { name: 'Remove' }).click();
  await expect(dialog.getByRole('button', { name: 'Remove' })).toBeDisabled();
  await dialog.getByLabel('Type 2 to confirm').fill('2');
  await confirm('Remove');
  await expect(page.getByText('No instance is registered')).toBeVisible();

  await page.getByRole('tab', { name: 'Settings' }).click();
  await page.getByRole('region', { name: 'General' }).getByRole('button', { name: 'Edit' }).click();
  await dialog.getByLabel('Protection threshold').fill('0.25');
  await confirm('Save');
  await expect(page.getByRole('region', { name: 'General' })).toContainText('0.25');
  // The page of the service may read it once more after its removal.
  user.expectStatus(404);
  await page.getByRole('button', { name: 'Remove' }).click();
  await confirm('Remove');
  await expect(page.getByText('No service in this namespace yet')).toBeVisible();
});

test('after a write without an answer, the page reads again and tells the outcome @long', async ({
  page,
  user,
  connect,
}) => {
  await (await connect()).register('orders', { ip: '10.0.11.1', port: 80 });
  await user.open({ path: '/service?name=orders&instance=10.0.11.1:80@DEFAULT' });
  user.expectLostConnections();
  let reachesNode = false;
  await page.route('**/rollcall/v1/instances', async (route) => {
    if (route.request().postDataJSON()?.dryRun) return route.continue();
    if (reachesNode) await route.fetch();
    await route.abort('connectionreset');
  });
  await page.getByRole('button', { name: 'Disable' }).click();
  const dialog = page.getByRole('dialog', { name: 'Disable 10.0.11.1:80' });
  await expect(dialog).toContainText('Afterwards the service has no healthy instance to call.');
  await dialog.getByLabel('Reason').fill('maintenance');
  await page.keyboard.press('Enter');
  await expect(dialog.getByRole('alert')).toContainText('the change was not made');
  await expect(dialog.getByLabel('Reason')).toHaveValue('maintenance');

  reachesNode = true;
  await dialog.getByRole('button', { name: 'Disable' }).click();
  await expect(dialog).toContainText('1 instance changed.');
});

test('an action copied as curl does the same in a shell, with a token of its own @long', async ({
  page,
  user,
  connect,
  cluster,
}) => {
  await (await connect()).register('orders', { ip: '10.0.16.1', port: 80 });
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await user.open({ path: '/service?name=orders&instance=10.0.16.1:80@DEFAULT' });
  await page.getByRole('button', { name: 'Disable' }).click();
  await page.getByLabel('Reason').fill(`it's $HOME, "quoted"`);
  await page.getByRole('button', { name: 'Copy as curl' }).click();
  await expect(page.getByText('Copied')).toBeVisible();
  const command = await page.evaluate(() => navigator.clipboard.readText());
  await page.getByRole('button', { name: 'Cancel' }).click();

  const env = { PATH: process.env.PATH, ROLLCALL_TOKEN: cluster.token };
  await promisify(exec)(command, { env });
  await expect(page.locator('.why')).toContainText(/Disabled.*“it's \$HOME, "quoted"”/);
});

test('a name that has only subscribers can be dismissed on the overview @long', async ({ page, user, connect }) => {
  await (await connect()).subscribe('retired-route');
  await user.open();
  const problems = page.getByRole('region', { name: 'Needs attention' });
  // The problems that other tests have left in their namespaces come first.
  await page.addLocatorHandler(problems.getByRole('button', { name: /^Show all/ }), (showAll) => showAll.click());
  const problem = problems.getByRole('listitem').filter({ hasText: 'retired-route' });
  await expect(problem).toContainText('is not registered, but has 1 subscriber');
  await user.checkAccessibility();
  await user.click(problem.getByRole('button', { name: 'Dismiss' }));
  await user.click(page.getByRole('dialog').getByRole('button', { name: 'Dismiss' }));
  await expect(page.getByRole('dialog')).toHaveCount(0);
  await expect(problem).toHaveCount(0);
});

test('in a narrow window the table of an address has the whole word "Quarantined" @long', async ({
  user,
  page,
  connect,
}) => {
  await (await connect()).register('orders', { ip: '127.0.0.77', port: 80 });
  await page.setViewportSize({ width: 390, height: 720 });
  await user.open({ path: '/address?ip=127.0.0.77' });
  const confirm = async (action: string) => {
    await page.getByRole('button', { name: action }).click();
    await page.getByRole('dialog').locator('[type=submit]').click();
  };
  await confirm('Quarantine all');
  const word = page.locator('td .state > span', { hasText: 'Quarantined' });
  const rightOf = (part: Locator) => part.evaluate((it) => it.getBoundingClientRect().right);
  expect(await rightOf(word)).toBeLessThan(await rightOf(page.locator('.table', { has: word })));
  await page.reload();
  await confirm('End quarantine');
  await expect(word).toBeHidden();
});
