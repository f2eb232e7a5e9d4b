// Another site: its instances on the page of a service, its loss, and a drain towards it.
import { Cluster } from './harness/cluster';
import { test as base, expect } from './harness/fixtures';
import { rowsOf, sideLink } from './harness/locators';
import { NacosClient } from './harness/nacos-client';
import { expectOnlyText, hostile } from './hostile';

/** Otherwise the lists of a new cluster are stale for 55 s. */
const SHORT_GRACE = ['--orphan-gone', '1s', '--orphan-unreachable', '1s', '--orphan-slow-extra', '0s'];
const FIRST_LISTS = { timeout: 120_000 };
const UNTIL_STALE = { timeout: 60_000 };

const test = base.extend<{ west: Cluster }>({
  west: async ({ cluster, namespace }, use) => {
    const west = await Cluster.start(1, SHORT_GRACE);
    const site = { name: 'west' };
    const query = { namespace };
    try {
      for (const side of [cluster, west]) await side.api('POST', 'namespace', { query, body: {} });
      await cluster.api('PUT', 'site', { query: site, body: { urls: [west.node(0).origin], namespaces: [namespace] } });
      await cluster.api('PUT', 'fallback', { query, body: { sources: [{ namespace, site: site.name }], force: true } });
      await use(west);
      await cluster.api('DELETE', 'drain', { query });
      await cluster.api('DELETE', 'fallback', { query });
      await cluster.api('DELETE', 'site', { query: site });
    } finally {
      await west.remove();
    }
  },
});

test('a service of another site names it without a link, and turns stale with it @long', async ({
  page,
  user,
  west,
  namespace,
}) => {
  test.setTimeout(300_000);
  const name = hostile('name', 60);
  const source = `${namespace}/DEFAULT_GROUP@west`;
  const provider = await NacosClient.connect(west.node(0), { namespace, token: west.token });
  await provider.register(name, { ip: '10.0.42.1', port: 80, metadata: { note: hostile('note', 60) } });

  await user.open({ path: `/service?${new URLSearchParams({ namespace, name })}` });
  const rows = rowsOf(page, 'Borrowed instances');
  await expect(rows).toHaveText([new RegExp(`^10.0.42.1:80.*${source}`)], FIRST_LISTS);
  await expect(rows.getByRole('link')).toHaveCount(0);
  await expect(page.getByText(`sends calls to ${namespace}@west while`)).toBeVisible();
  await expectOnlyText(page, 'name');

  await west.node(0).stop();
  provider.close();
  await expect(rows).toContainText(['Stale'], UNTIL_STALE);
  await expect(page.getByText(`${source} is stale`)).toBeVisible(UNTIL_STALE);
  await user.checkAccessibility();

  await user.open();
  await expect(page.getByText('cannot read another site').first()).toContainText(`${namespace}@west is stale`);
  await page.getByText('cannot read another site').first().click();
  await expect(rowsOf(page, 'Lists of other sites')).toContainText(Array(3).fill('Stale'));
  await expect(page.getByText('gave no current lists').first()).toContainText('the request has failed');
  await expect(page.getByRole('figure', { name: 'Who reads whom' })).toContainText(/Stale.*west/);
  await expect(rowsOf(page, 'Services that borrow now')).toContainText([source]);
  await expect(rowsOf(page, 'Fallback rules')).toContainText([`${namespace}@west`]);
  await expectOnlyText(page, 'name');
  await user.checkAccessibility();

  await sideLink(page, 'Services').click();
  await page.getByRole('status').filter({ hasText: 'Callers of 1 service' }).getByRole('link').click();
  await rows.getByRole('button', { name: 'Quarantine' }).click();
  await expect(page.getByRole('dialog')).toContainText('the last borrowed instance');
  await page.getByRole('dialog').getByRole('button', { name: 'Quarantine' }).click();
  await expect(page.getByText('Nothing is borrowed now')).toBeVisible();
  await sideLink(page, 'Overrides').click();
  await expect(rowsOf(page, 'Overrides')).toContainText(['10.0.42.1:80']);
});

test('a namespace is drained after a dry run, and returns @long', async ({ page, user, west, namespace, connect }) => {
  const remote = await NacosClient.connect(west.node(0), { namespace, token: west.token });
  await remote.register('orders', { ip: '10.0.42.1', port: 80 });
  const local = await connect();
  for (const name of ['orders', hostile('name', 60)]) await local.register(name, { ip: '10.0.41.1', port: 80 });
  await user.open({ path: '/cluster?tab=sites' });
  await expect(rowsOf(page, 'Lists of other sites')).toContainText(Array(3).fill(/Current.*1$/), FIRST_LISTS);

  const dialog = page.getByRole('dialog');
  const drain = rowsOf(page, 'Drains').filter({ hasText: namespace });
  await drain.getByRole('button', { name: 'Drain', exact: true }).click();
  await expect(dialog).toContainText('1 service would move, and 1 would stay');
  await expect(dialog).toContainText(/from 1 instance of this cluster .* to 1 instance of west/);
  await expect(rowsOf(dialog, 'Services that stay')).toContainText(['no usable instance in cluster DEFAULT']);
  await expectOnlyText(page, 'name');
  await user.checkAccessibility();
  await dialog.getByRole('button', { name: 'Drain', exact: true }).click();
  await expect(drain).toContainText('Drained until');
  await expect(drain).toContainText('Calls still arrive: 1 service');
  await expectOnlyText(page, 'name');
  await rowsOf(page, 'Services that borrow now').getByRole('link', { name: 'orders' }).click();
  await expect(page.getByText(`${namespace} is drained`)).toBeVisible();

  await sideLink(page, 'Overview').click();
  await page.getByRole('link', { name: `${namespace} is drained` }).click();
  remote.close();
  await expect(drain).toContainText(/Calls still arrive: 2 services.*orders/);
  await drain.getByRole('button', { name: 'End drain' }).click();
  await dialog.getByRole('button', { name: 'End drain' }).click();
  await expect(drain).toContainText('Not drained');
  await expect(page.getByText('Nothing is borrowed now')).toBeVisible();

  await sideLink(page, 'Timeline').click();
  await expect(page.getByText(`${namespace} was drained`)).toBeVisible();
  await expect(page.getByText(`The drain of ${namespace} ended`)).toBeVisible();

  await user.open({ path: '/administration?tab=audit&text=drain' });
  const dryRuns = rowsOf(page, 'Audit log').filter({ hasText: 'Dry run' });
  await expect(dryRuns.first()).toContainText(`namespace: ${namespace}`);
});
