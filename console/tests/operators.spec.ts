// What only operators do: moving clients, draining a node, switches and guards.
import { button, dialog, tab } from './configurations/support';
import { expect, test } from './harness/fixtures';
import { rowsOf, sideLink } from './harness/locators';

test('clients are moved off a node, and a drain moves the rest until it is ended @long', async ({
  page,
  user,
  connect,
  cluster,
}) => {
  const { address } = cluster.node(1);
  const clients = await Promise.all([1, 1, 1].map((node) => connect({ node })));
  const asked = () => clients.filter((client) => client.isAskedToMove).length;
  const drawer = page.getByRole('dialog', { name: address, exact: true });
  const row = rowsOf(page, 'Nodes').filter({ hasText: address });
  await user.open({ path: '/cluster' });
  await row.getByRole('link').click();
  await button(drawer, 'Move clients').click();
  await dialog(page).getByLabel('Connections that stay').fill('2');
  await dialog(page).getByLabel('Move to').selectOption(cluster.node(2).address);
  await user.checkAccessibility();
  await button(dialog(page), 'Move clients').click();
  await expect(page.getByText('1 client asked to move.')).toBeVisible();
  await expect.poll(asked).toBe(1);

  try {
    await button(drawer, 'Drain').click();
    await button(dialog(page), 'Drain').click();
    await expect(drawer).toContainText('drained');
    await expect.poll(asked, { timeout: 60_000 }).toBe(3);
    await button(drawer, 'End drain').click();
    await button(dialog(page), 'End drain').click();
    await expect(drawer).not.toContainText('drained');
    await (await connect({ node: 1 })).register('orders', { ip: '10.0.17.1', port: 80 });
  } finally {
    await cluster.api('DELETE', 'node/drain', { query: { node: address } }).catch(() => {});
  }

  await button(drawer, 'Close').click();
  await button(page, 'Even out').click();
  await button(dialog(page), 'Even out').click();
  await expect(page.getByText('0 clients asked to move.')).toBeVisible();
});

test('a switch refuses a wrong value, and a right one reaches the clients of another node @long', async ({
  page,
  user,
  connect,
  cluster,
  namespace,
}) => {
  const client = await connect({ node: 2 });
  await client.register('orders', { ip: '10.0.18.1', port: 80 });
  const query = { namespace, serviceName: 'orders', groupName: 'DEFAULT_GROUP' };
  const set = async (value: string) => {
    await button(rowsOf(page, 'Switches').filter({ hasText: 'pushCacheMillis' }), 'Edit').click();
    await dialog(page).getByLabel('Value').fill(value);
    await page.keyboard.press('Enter');
  };
  await user.open({ path: '/cluster' });
  await tab(page, 'Switches').click();
  await button(page, /^Show all/).click();
  await page.getByRole('searchbox').fill('pushCache');
  await expect(rowsOf(page, 'Switches')).toHaveText([/^pushCacheMillis/]);
  user.expectStatus(400);
  await set('soon');
  await expect(dialog(page).getByRole('alert')).toContainText('must be a number, not "soon"');
  await button(dialog(page), 'Cancel').click();

  try {
    await set('20000');
    await expect
      .poll(() => client.request('ServiceQueryRequest', query))
      .toMatchObject({ serviceInfo: { cacheMillis: 20_000 } });
    await user.open({ node: 1, path: '/cluster?tab=switches' });
    await expect(rowsOf(page, 'Switches')).toHaveText([/^pushCacheMillis\s*20000/]);
  } finally {
    await cluster.api('PUT', 'switch', { query: { name: 'pushCacheMillis' }, body: { value: '10000' } });
  }
  await expect(page.getByText('All have their defaults')).toBeVisible();
});

test('a guard keeps the last list, the overview says so, and both can be ended @long', async ({
  page,
  user,
  connect,
  cluster,
  namespace,
}) => {
  await cluster.api('POST', 'namespace', { query: { namespace }, body: {} });
  const [provider, subscriber] = [await connect(), await connect()];
  await provider.register('orders', { ip: '10.0.19.1', port: 80 });
  await subscriber.subscribe('orders');
  await user.open({ path: '/service?name=orders&tab=settings' });
  await button(page, 'Set guard').click();
  await dialog(page).getByLabel('Keep the last list for').fill('60');
  await dialog(page).getByLabel('Reason').fill('flaky network');
  await page.keyboard.press('Enter');
  await expect(page.getByRole('region', { name: 'Guard against empty lists' })).toContainText(/Guard (60s|1m)/);

  provider.close();
  await expect(page.getByText('A guard keeps the last list of this service')).toBeVisible();
  expect(subscriber.lists.get('orders')).toEqual(['10.0.19.1:80']);
  await sideLink(page, 'Overview').click();
  await expect(page.getByRole('region', { name: 'Needs attention' })).toContainText(/orders .*last list/);

  await sideLink(page, 'Overrides').click();
  const rows = rowsOf(page, 'Overrides');
  await expect(rows.filter({ hasText: 'Guard' })).toContainText('nacosflaky network');
  await button(rows.filter({ hasText: 'Kept list' }), 'End').click();
  await button(dialog(page), 'End').click();
  await expect.poll(() => subscriber.lists.get('orders')).toEqual([]);
  await button(rows.filter({ hasText: 'Guard' }), 'End').click();
  await button(dialog(page), 'End').click();
  await expect(page.getByText('This namespace has no overrides')).toBeVisible();
});
