// Instances of another site on the page of a service, and the loss of that site in the overview.
import { Cluster } from './harness/cluster';
import { test as base, expect } from './harness/fixtures';
import { rowsOf } from './harness/locators';
import { NacosClient } from './harness/nacos-client';
import { expectOnlyText, hostile } from './hostile';

/** A new cluster sends no lists in its first 55 s. */
const FIRST_LISTS = { timeout: 120_000 };
const UNTIL_STALE = { timeout: 60_000 };

const test = base.extend<{ west: Cluster }>({
  west: async ({ cluster, namespace }, use) => {
    const west = await Cluster.start(1, []);
    const site = { name: 'west' };
    const query = { namespace };
    try {
      for (const side of [cluster, west]) await side.api('POST', 'namespace', { query, body: {} });
      await cluster.api('PUT', 'site', { query: site, body: { urls: [west.node(0).origin], namespaces: [namespace] } });
      await cluster.api('PUT', 'fallback', { query, body: { sources: [{ namespace, site: site.name }], force: true } });
      await use(west);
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
});
