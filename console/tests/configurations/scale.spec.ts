// The pages of configurations at the limits: long contents, and 100,000 configurations.
import type { Page } from '@playwright/test';
import { Cluster } from '../harness/cluster';
import { expect, test } from '../harness/fixtures';
import { sideLink } from '../harness/locators';
import { NacosClient } from '../harness/nacos-client';
import { addedLines, button, Configurations, dialog, editor, ORDERS_PATH, retype, tab } from './support';

const MIB = 1024 * 1024;
const CONFIGURATIONS = 100_000;

function report(what: string, ms: number, mostMs: number): void {
  process.stdout.write(`${what}: ${Math.round(ms)} ms, at most ${mostMs}\n`);
  expect.soft(ms, what).toBeLessThanOrEqual(mostMs);
}

/** Returns a function that tells how long the page was blocked at most, also before reloads. */
async function watchBlocking(page: Page): Promise<() => number> {
  let longest = 0;
  await page.exposeFunction('wasBlocked', (ms: number) => {
    longest = Math.max(longest, ms);
  });
  await page.addInitScript(() => {
    const { wasBlocked } = window as unknown as { wasBlocked: (ms: number) => void };
    const take = (list: PerformanceObserverEntryList) =>
      wasBlocked(Math.max(...list.getEntries().map((entry) => entry.duration)));
    new PerformanceObserver(take).observe({ type: 'longtask' });
  });
  return () => longest;
}

/** Lines of 32 bytes on average, with mixed ends. It stays a little below `size`, to leave room for edits. */
function longYaml(size: number): string {
  const line = (_: unknown, index: number) =>
    `key${String(index).padStart(7, '0')}: ${index % 2 ? 'a value of the test\n' : 'a value of the test\r'}`;
  return Array.from({ length: size / 32 - 8 }, line)
    .join('')
    .replaceAll('t\r', '\r\n');
}

for (const [mebibytes, mostMs] of [
  [1, 1_000],
  [10, 5_000],
] as const) {
  test(`a content of ${mebibytes} MiB is edited, reloaded, merged, published and compared`, { tag: '@long' }, async ({
    user,
    page,
    cluster,
    namespace,
  }) => {
    test.setTimeout(10 * 60_000);
    const configurations = new Configurations(cluster, namespace);
    const original = longYaml(mebibytes * MIB);
    await configurations.publish(original);
    const blocked = await watchBlocking(page);
    page.on('dialog', (question) => void question.accept());
    await user.open({ path: ORDERS_PATH });
    await user.click(button(page, 'Edit'));
    await retype(user, 2, 'mine: 1');
    await page.keyboard.press('Control+End');
    await user.type('last: 1');

    const theirs = original.replace('key0010001:', 'theirs:');
    await configurations.publish(theirs);
    await page.reload();
    await expect(editor(page)).toContainText('mine: 1');
    await user.click(button(page, 'Merge'));
    await user.click(button(page, 'Review'));
    await expect(addedLines(dialog(page))).toHaveText(['mine: 1', 'last: 1']);
    await user.click(button(dialog(page), 'Publish'));
    await expect(page.getByText(/^Version \d+ is published/)).toBeVisible({ timeout: 60_000 });
    const expected = `${theirs.replace('key0000001: a value of the test', 'mine: 1')}last: 1`;
    await expect.poll(async () => (await configurations.read()).content === expected).toBe(true);

    await user.click(tab(page, 'Versions'));
    await expect(addedLines(page)).toHaveText(['mine: 1', 'last: 1']);
    await configurations.publish(original.replaceAll('value', 'VALUE'));
    await expect(addedLines(page).first()).toContainText('VALUE');
    report(`the longest block with ${mebibytes} MiB`, blocked(), mostMs);
  });
}

test('100,000 configurations are listed, filtered, searched and compared', { tag: '@long' }, async ({
  newUser,
  namespace,
}) => {
  test.setTimeout(30 * 60_000);
  const cluster = await Cluster.start(3, []);
  const user = await newUser(cluster);
  const { page } = user;
  const nameOf = (index: number) => `service-${String(index).padStart(6, '0')}.yaml`;
  const last = CONFIGURATIONS - 1;
  const timed = async (what: string, mostMs: number, action: () => Promise<unknown>, text: string) => {
    const began = performance.now();
    await action();
    await page.waitForFunction((text) => document.querySelector('main table')?.textContent?.includes(text), text, {
      polling: 10,
      timeout: 120_000,
    });
    report(what, performance.now() - began, mostMs);
  };
  try {
    let next = 0;
    const write = async (_: unknown, writer: number) => {
      const client = await NacosClient.connect(cluster.node(writer % 3), { namespace });
      for (let index = next++; index < CONFIGURATIONS; index = next++) {
        const body = {
          tenant: namespace,
          group: 'DEFAULT_GROUP',
          dataId: nameOf(index),
          content: `host: host-${index}.internal\n`,
        };
        const publish = () => client.request('ConfigPublishRequest', body);
        await publish().catch(() => expect(publish).toPass({ timeout: 120_000 }));
      }
      client.close();
    };
    await Promise.all(Array.from({ length: 60 }, write));
    await user.open({ token: null });

    await timed('the list on screen', 1_000, () => sideLink(page, 'Configurations').click(), nameOf(10));
    await expect(async () => {
      await page.locator('.table-scroller').evaluate((scroller) => scroller.scrollTo(0, scroller.scrollHeight));
      await expect(page.getByText('The table is full.')).toBeVisible({ timeout: 200 });
    }).toPass({ timeout: 60_000, intervals: [0] });
    expect(await page.getByRole('row').count()).toBeLessThan(60);
    const filter = page.getByRole('searchbox', { name: 'Filter by name' });
    await timed('the last one by its name', 2_000, () => filter.fill(nameOf(last)), nameOf(last));
    await filter.clear();
    const search = page.getByRole('searchbox', { name: 'Search in contents' });
    await timed('the last one by its content', 10_000, () => search.fill(`host-${last}.`), `host-${last}.`);
    await timed(
      'a comparison on screen',
      2_000,
      () => user.open({ token: null, path: '/compare?otherNamespace=public' }),
      'Does not exist',
    );
  } finally {
    await page.goto('about:blank');
    await cluster.remove();
  }
});
