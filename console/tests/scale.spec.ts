import { Cluster } from './harness/cluster';
import { expect, test } from './harness/fixtures';
import { rowsOf, sideLink } from './harness/locators';
import { NacosClient } from './harness/nacos-client';

const SERVICES = 100_000;
const CONNECTIONS = 20;
const LARGE = 10_000;

const ipOf = (index: number) => `10.${index >> 16}.${(index >> 8) & 255}.${index & 255}`;
const nameOf = (index: number) => `service-${String(index).padStart(6, '0')}`;

/** 100,000 services of 10 instances, one of 10,000, and 100,000 configurations. */
async function fill(clients: NacosClient[], namespace: string): Promise<void> {
  const persist = (write: () => Promise<unknown>) => write().catch(() => expect(write).toPass({ timeout: 120_000 }));
  const instances = (first: number, length: number) =>
    Array.from({ length }, (_, index) => ({
      ip: ipOf(first + index),
      port: 8080,
      metadata: { version: `2.${index % 3}`, zone: 'a' },
    }));
  let next = 0;
  const write = async (client: NacosClient) => {
    for (let index = next++; index < SERVICES; index = next++) {
      await persist(() => client.registerAll(nameOf(index), instances(index * 10, 10)));
      const configuration = {
        tenant: namespace,
        group: 'DEFAULT_GROUP',
        dataId: `${nameOf(index)}.yaml`,
        content: `port: ${index}\n`,
      };
      await persist(() => client.request('ConfigPublishRequest', configuration));
    }
  };
  await Promise.all([...clients, ...clients, ...clients].map(write));
  await persist(async () => clients[0]?.registerAll('large', instances(SERVICES * 10, LARGE)));
}

test('a million instances: lists, search, changes and the first load are in time', { tag: '@long' }, async ({
  newUser,
  namespace,
}) => {
  test.setTimeout(30 * 60_000);
  const cluster = await Cluster.start(3, []);
  const user = await newUser(cluster);
  const { page } = user;
  const clients = await Promise.all(
    Array.from({ length: CONNECTIONS }, (_, index) => NacosClient.connect(cluster.node(index % 3), { namespace })),
  );
  const report = (what: string, ms: number, mostMs: number) => {
    process.stdout.write(`${what}: ${Math.round(ms)} ms, at most ${mostMs}\n`);
    expect.soft(ms, what).toBeLessThanOrEqual(mostMs);
  };
  const timed = async (what: string, mostMs: number, action: () => Promise<unknown>, text: string) => {
    const began = performance.now();
    await action();
    await page.waitForFunction((text) => document.querySelector('main')?.textContent?.includes(text), text, {
      polling: 10,
    });
    report(what, performance.now() - began, mostMs);
  };
  try {
    await fill(clients, namespace);
    const counts = { services: SERVICES + 1, configurations: SERVICES, instances: { total: SERVICES * 10 + LARGE } };
    await expect
      .poll(() => cluster.api('GET', 'overview', { query: { minutes: 0 } }), { timeout: 120_000 })
      .toMatchObject({ counts });

    for (const [path, query] of [
      ['services', {}],
      ['services', { text: '099999' }],
      ['instances', { name: 'large' }],
      ['configurations', {}],
      ['events', {}],
    ] as const) {
      const began = performance.now();
      await cluster.api('GET', path, { query: { namespace, limit: 200, ...query } });
      report(`a page of ${path} ${JSON.stringify(query)}`, performance.now() - began, 300);
    }
    const url = await cluster.consoleUrl();
    await timed('first load', 1_000, () => user.open({ url }), '1,010,000');
    await timed('services on screen', 1_000, () => sideLink(page, 'Services').click(), nameOf(10));
    await page.keyboard.press('Control+k');
    await page.getByRole('combobox', { name: 'Search' }).fill(ipOf(999_995));
    await timed('search by IP', 1_000, () => page.keyboard.press('Enter'), nameOf(99_999));

    await timed(
      '10,000 instances on screen',
      1_000,
      () => user.open({ url, path: '/service?name=large' }),
      ipOf(1_000_000).slice(0, 6),
    );
    await timed(
      'a change on screen',
      2_000,
      async () => clients[1]?.register('large', { ip: '1.0.0.1', port: 80 }),
      '1.0.0.1:80',
    );
    await expect(async () => {
      await page.locator('.table-scroller').evaluate((scroller) => scroller.scrollTo(0, scroller.scrollHeight));
      await expect(page.getByText('The table is full.')).toBeVisible({ timeout: 200 });
    }).toPass({ timeout: 60_000, intervals: [0] });
    expect(await rowsOf(page, 'Instances').count()).toBeLessThan(60);
  } finally {
    await page.goto('about:blank');
    for (const client of clients) client.close();
    await cluster.remove();
  }
});
