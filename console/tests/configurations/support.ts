// What the tests of configurations share: data through the API, and the steps that most tasks begin with.
import { readFileSync } from 'node:fs';
import { expect, type Locator, type Page } from '@playwright/test';
import { visible } from '../../src/text/visible';
import type { Cluster } from '../harness/cluster';
import { sideLink } from '../harness/locators';
import type { ClientOptions, NacosClient } from '../harness/nacos-client';
import type { User } from '../harness/user';

export const ORDERS = 'orders.yaml';
export const ORDERS_PATH = `/configuration?name=${ORDERS}`;
export const YAML = 'server:\n  port: 8080\n  threads: 8\ncache:\n  host: redis-old\n  ttl: 60\n';

interface Stored {
  content: string;
  version: string;
  note: string | null;
  description: string;
  type: string;
  gray: { ips: string[]; tag: string | null }[];
}

/** The configurations of one namespace, as a colleague with the API sees them. */
export class Configurations {
  constructor(
    private readonly cluster: Cluster,
    readonly namespace: string,
  ) {}

  read(name = ORDERS): Promise<Stored> {
    return this.cluster.api('GET', 'configuration', { query: { namespace: this.namespace, name } });
  }

  async publish(content: string, name = ORDERS, others: object = {}): Promise<string> {
    const baseVersion = (await this.read(name).catch(() => undefined))?.version ?? '0';
    const query = { namespace: this.namespace, name };
    return (
      await this.cluster.api<Stored>('PUT', 'configuration', { query, body: { content, baseVersion, ...others } })
    ).version;
  }

  /** Waits, because the browser may have written at another node. */
  async expectContent(content: string, name = ORDERS): Promise<void> {
    await expect.poll(async () => (await this.read(name).catch(() => undefined))?.content).toBe(content);
  }
}

type Connect = (options?: Partial<ClientOptions> & { node?: number }) => Promise<NacosClient>;

/** One client at each of the `nodes`, by default from 127.0.0.11 on. */
export function listenAt(connect: Connect, nodes = [0, 1, 2], first = 11): Promise<NacosClient[]> {
  return Promise.all(
    nodes.map(async (node, index) => {
      const client = await connect({ node, ip: `127.0.0.${first + index}`, application: 'orders' });
      await client.listen(ORDERS);
      return client;
    }),
  );
}

export const button = (scope: Page | Locator, name: string | RegExp) =>
  scope.getByRole('button', { name, exact: true });
export const tab = (page: Page, name: string) => page.getByRole('tab', { name });
export const dialog = (page: Page) => page.getByRole('dialog').last();
export const editor = (page: Page) => page.locator('.code:not(.diff) .cm-content');
export const removedLines = (scope: Page | Locator) => scope.locator('.cm-merge-a .cm-changedLine');
export const addedLines = (scope: Page | Locator) => scope.locator('.cm-merge-b .cm-changedLine');

/** From the overview, in three clicks. */
export async function openEditor(user: User): Promise<void> {
  const { page } = user;
  await user.click(sideLink(page, 'Configurations'));
  // The events on the overview link to the configuration too.
  await expect(page.getByRole('heading', { level: 1 })).toContainText('Configurations');
  await user.click(page.getByRole('link', { name: ORDERS }));
  await expect(editor(page)).toHaveAttribute('contenteditable', 'false');
  await user.click(button(page, 'Edit'));
}

/** Types over one line of the open editor. Moving the cursor is part of typing. */
export async function retype(user: User, line: number, text: string): Promise<void> {
  const { keyboard } = user.page;
  await expect(editor(user.page)).toHaveAttribute('contenteditable', 'true');
  await expect(editor(user.page)).toBeFocused();
  await keyboard.press('Control+Home');
  for (let at = 1; at < line; at++) await keyboard.press('ArrowDown');
  await keyboard.press('Shift+End');
  await user.type(text);
  await expect(
    editor(user.page)
      .locator('.cm-line')
      .nth(line - 1),
  ).toHaveText(visible(text));
}

export async function downloaded(page: Page, start: () => Promise<void>): Promise<Buffer> {
  const [download] = await Promise.all([page.waitForEvent('download'), start()]);
  return readFileSync(await download.path());
}

/** The token of a new user who may only read. */
export async function newReader(cluster: Cluster, namespace: string): Promise<string> {
  const [username, password] = [`ann-${namespace}`, 'password-of-ann'];
  await cluster.api('POST', 'user', { query: { name: username }, body: { password, roles: ['ROLE_VIEWER'] } });
  return cluster.login({ username, password });
}

export async function reviewChange(user: User, begin = 'Edit'): Promise<void> {
  await user.click(button(user.page, begin));
  await retype(user, 2, '  port: 9090');
  await user.click(button(user.page, 'Review'));
}

export const CHANGED = YAML.replace('8080', '9090');
export const changedKeys = (scope: Page | Locator) => scope.locator('.key-table tr');
