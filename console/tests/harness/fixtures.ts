// What a test can ask for. All tests share three nodes with logins, and each test has a namespace of its own.
import { test as base, expect, type Page } from '@playwright/test';
import { Cluster, WITH_LOGINS } from './cluster';
import { type ClientOptions, NacosClient } from './nacos-client';
import { User } from './user';

interface Fixtures {
  /** A test may stop nodes. They run again when the next test begins. */
  cluster: Cluster;
  namespace: string;
  /** At `page`. */
  user: User;
  /** Another person, with a browser context of their own. */
  newUser: (cluster?: Cluster) => Promise<User>;
  /** Connects an application, by default to node 0 and in the namespace of the test. */
  connect: (options?: Partial<ClientOptions> & { node?: number }) => Promise<NacosClient>;
}

async function finish(user: User, hasFailed: boolean): Promise<void> {
  if (!hasFailed && isAtConsole(user.page)) await user.checkAccessibility();
  expect(user.takeFaults(), 'faults in the browser').toEqual([]);
}

function isAtConsole(page: Page): boolean {
  return !page.isClosed() && page.url().includes('#/');
}

export const test = base.extend<Fixtures, { sharedCluster: Cluster }>({
  sharedCluster: [
    // biome-ignore lint/correctness/noEmptyPattern: Playwright reads the needed fixtures from this pattern
    async ({}, use) => {
      const cluster = await Cluster.start(3, WITH_LOGINS);
      await use(cluster);
      await cluster.remove();
    },
    { scope: 'worker', timeout: 180_000 },
  ],
  cluster: async ({ sharedCluster }, use, info) => {
    await sharedCluster.startAll();
    await use(sharedCluster);
    for (const node of sharedCluster.nodes) {
      if (info.status !== info.expectedStatus) await info.attach(node.address, { body: node.log().slice(-4_000) });
      expect(node.log()).not.toContain('panicked');
    }
  },
  // biome-ignore lint/correctness/noEmptyPattern: as above
  namespace: async ({}, use, info) => use(`test-${info.testId.slice(-8)}-${info.repeatEachIndex}`),
  user: async ({ page, cluster, namespace }, use, info) => {
    const user = new User(page, cluster, namespace);
    await use(user);
    await finish(user, info.status !== info.expectedStatus);
    await page.goto('about:blank');
  },
  newUser: async ({ browser, cluster, namespace }, use, info) => {
    const users: User[] = [];
    await use(async (at = cluster) => {
      const user = new User(await (await browser.newContext()).newPage(), at, namespace);
      users.push(user);
      return user;
    });
    for (const user of users) {
      await finish(user, info.status !== info.expectedStatus).finally(() => user.page.context().close());
    }
  },
  connect: async ({ cluster, namespace }, use) => {
    const clients: NacosClient[] = [];
    await use(async ({ node = 0, ...options } = {}) => {
      const client = await NacosClient.connect(cluster.node(node), { namespace, token: cluster.token, ...options });
      clients.push(client);
      return client;
    });
    for (const client of clients) client.close();
  },
});

export { expect };
