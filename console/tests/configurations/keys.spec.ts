// Keys in merges, reviews, searches, the editor, the history, and on the page of a dead service.
import { expect, test } from '../harness/fixtures';
import { rowsOf } from '../harness/locators';
import { expectOnlyText, hostile } from '../hostile';
import {
  addedLines,
  button,
  CHANGED,
  Configurations,
  changedKeys,
  dialog,
  editor,
  listenAt,
  ORDERS,
  ORDERS_PATH,
  retype,
  reviewChange,
  tab,
  YAML,
} from './support';

const block = (name: string, retries = 3) => `${name}:\n  url: http://${name}\n  pool:\n    retries: ${retries}\n`;

test('a merge keeps an edit at its key, and the review names that @long', async ({
  user,
  page,
  cluster,
  namespace,
  connect,
}) => {
  const configurations = new Configurations(cluster, namespace);
  await configurations.publish(`threads: 1\n${block('pay')}`);
  await listenAt(connect);
  await user.open({ path: ORDERS_PATH });
  await button(page, 'Edit').click();
  await retype(user, 5, '    retries: 0');
  await configurations.publish(`threads: 2\n${block('pay')}${block('sms')}`);
  await button(page, 'Merge').click();
  await button(page, 'Review').click();
  await expect(dialog(page)).toContainText('1 key changes');
  await expect(changedKeys(page)).toHaveText(['pay.pool.retries3→0']);
  await dialog(page).getByRole('radio', { name: 'In steps' }).click();
  await expect(rowsOf(page, 'Applications')).toHaveCount(1);
  await expect(changedKeys(page)).toBeInViewport();
  await user.checkAccessibility();
  await dialog(page).getByRole('radio', { name: 'Everybody' }).click();
  await button(dialog(page), 'Publish').click();
  await configurations.expectContent(`threads: 2\n${block('pay', 0)}${block('sms')}`);
});

test('a take-over inserts one item into a list @long', async ({ user, page, cluster, namespace }) => {
  const route = (id: string) => `  - id: ${id}\n    uri: lb://${id}\n    predicates:\n      - Path=/${id}/**\n`;
  const routes = (...ids: string[]) => `routes:\n${ids.map(route).join('')}`;
  const configurations = new Configurations(cluster, namespace);
  await configurations.publish(routes('cart', 'pay', 'user'));
  await configurations.publish(routes('coupon', 'cart', 'pay', 'user').replace('lb://pay', 'mock'), 'test.yaml');
  await user.open({ path: `/compare?name=${ORDERS}&otherName=test.yaml` });
  await button(page, `Take over into ${ORDERS}`).click();
  const rows = rowsOf(page, 'Changes to take over');
  await expect(rows).toHaveText([/routes\[0\].*id: coupon/, /routes\[2\].uri.*mock/]);
  await rows.first().getByRole('checkbox').check();
  await expect(dialog(page)).toContainText('1 key changes');
  await user.checkAccessibility();
  await button(dialog(page), 'Publish').click();
  await configurations.expectContent(routes('coupon', 'cart', 'pay', 'user'));
});

test('a search leads to a nested key, and that to its history @long', async ({ user, page, cluster, namespace }) => {
  const configurations = new Configurations(cluster, namespace);
  const moved = CHANGED.replace('redis-old', () => hostile('value', 500));
  await cluster.api('PUT', 'configuration', {
    query: { namespace, name: ORDERS },
    body: { content: 'cache: [', baseVersion: '0' },
    allow: 'invalid-content',
  });
  for (const content of [YAML, CHANGED]) await configurations.publish(content);
  await configurations.publish(`${moved}${hostile('key', 300)}: 1\n`, ORDERS, { note: hostile('note', 300) });
  await user.open({ path: '/configurations?text=cache.host&scope=namespace' });
  await expect(page.locator('.hit-line')).toHaveCount(1);
  await user.checkAccessibility();
  await page.locator('.hit-line mark').getByText('host').click();
  await page.getByRole('link', { name: 'cache.host' }).click();
  const rows = rowsOf(page, 'History of a key');
  await expect(rows).toHaveText([/nacos.*cache.hostredis-old.*value/, /Unknown, because.*redis-old/, /syntax error/]);
  await expect(page.getByText('which has created the configuration')).toBeVisible();
  await expectOnlyText(page, 'value', 'note');
  await user.checkAccessibility();
  await rows.last().getByRole('link').click();
  await expect(addedLines(page)).toHaveText(['cache: [']);
  await expect(page.getByText('Only lines are compared, because a content has a syntax error')).toBeVisible();

  await rowsOf(page, 'Versions').first().getByRole('link').click();
  await expect(changedKeys(page)).toHaveCount(2);
  await expectOnlyText(page, 'key');
  await user.checkAccessibility();
  await button(page, 'Undo').click();
  await button(dialog(page), 'Roll back').click();
  await configurations.expectContent(CHANGED);
});

test('the editor searches, folds, and keeps its place and its undo history @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  await new Configurations(cluster, namespace).publish(Array.from({ length: 200 }, (_, n) => block(`p${n}`)).join(''));
  await user.open({ path: ORDERS_PATH });
  await expect(editor(page)).toContainText('http://p0');
  await page.getByTitle('Fold line', { exact: true }).filter({ visible: true }).first().click();
  await expect(editor(page)).not.toContainText('http://p0');
  await page.getByRole('heading', { level: 1 }).click();
  await page.keyboard.press('Control+f');
  await page.keyboard.type('http://p190');
  await page.keyboard.press('Enter');
  await expect(page.getByRole('link', { name: 'p190.url' })).toBeVisible();
  await page.keyboard.press('Escape');
  await button(page, 'Edit').click();
  await expect(editor(page)).toBeFocused();
  await user.type('elsewhere');
  await tab(page, 'Versions').click();
  await expect(editor(page)).toBeHidden();
  await tab(page, 'Content').click();
  await expect(editor(page).getByText('elsewhere')).toBeInViewport();
  await editor(page).press('Control+z');
  await expect(editor(page)).toContainText('http://p190');
  await expect(page.getByText('The draft is kept')).toBeHidden();
});

test('the page of a dead service names the change, and undoes it under a rule @long', async ({
  user,
  page,
  cluster,
  namespace,
  connect,
}) => {
  const configurations = new Configurations(cluster, namespace);
  await configurations.publish(YAML);
  // Fetches count by address, so no other test may use these.
  const clients = await listenAt(connect, [0, 1, 2], 171);
  for (const [index, client] of clients.entries())
    await client.register('orders', { ip: `127.0.0.${171 + index}`, port: 80 });
  const version = await configurations.publish(CHANGED, ORDERS, { note: hostile('note', 80) });
  await cluster.api('PUT', 'rule', { query: { pattern: `${namespace}:*:config/*` }, body: { review: true } });
  await expect.poll(() => clients.every(({ contents }) => contents.get(ORDERS) === CHANGED)).toBe(true);
  for (const client of clients) client.close();
  await user.open({ path: '/service?name=orders' });
  await expect(
    page.getByText(new RegExp(`3 instances failed within .* version ${version} of ${ORDERS}`)),
  ).toBeVisible();
  await expect(changedKeys(page)).toHaveText(['server.port8080→9090']);
  await expectOnlyText(page, 'note');
  await user.checkAccessibility();
  await button(page, 'Undo').click();
  await button(dialog(page), 'Roll back').click();
  await configurations.expectContent(YAML);
  await expect(page.getByText('That content is no longer published')).toBeVisible();
  await expect(button(page, 'Undo')).toBeHidden();
  await page.getByRole('link', { name: 'Show the change' }).click();
  await expect(addedLines(page)).toHaveText(['  port: 9090']);
});

test('page and review name the folder that manages a configuration @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  await new Configurations(cluster, namespace).publish(YAML);
  const baseline = { before: null, after: '0'.repeat(32), owner: { source: 'shop-repo', revision: '1' } };
  const body = { items: [{ group: 'DEFAULT_GROUP', name: ORDERS, baseline }] };
  await cluster.api('PUT', 'configurations/baselines', { query: { namespace }, body });
  const neighbour = await cluster.api('GET', 'configuration/baseline', { query: { namespace, name: `${ORDERS}2` } });
  expect(neighbour).toMatchObject({ after: null });
  await user.open({ path: ORDERS_PATH });
  await expect(page.getByText('Applied from shop-repo')).toBeVisible();
  await reviewChange(user);
  await expect(dialog(page)).toContainText('Applied from shop-repo. Unless its file');
});
