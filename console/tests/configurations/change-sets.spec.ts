// Several files as one change: its history, its undo, its proposal and rollout, and its way to another namespace.
import type { Page } from '@playwright/test';
import type { Schema } from '../../src/api/client';
import type { Cluster } from '../harness/cluster';
import { expect, test } from '../harness/fixtures';
import { rowsOf, sideLink } from '../harness/locators';
import type { User } from '../harness/user';
import { expectOnlyText, hostile } from '../hostile';
import {
  addedLines,
  button,
  CHANGED,
  Configurations,
  changedKeys,
  dialog,
  downloaded,
  listenAt,
  newReader,
  ORDERS,
  ORDERS_PATH,
  retype,
  tab,
  YAML,
} from './support';
import { zipOf } from './zip';

/** By data id. `null` is a removal, or a file that does not exist. */
type Contents = Record<string, string | null>;

const CHANGES = '/configurations?tab=changes';

class Environment extends Configurations {
  constructor(
    private readonly at: Cluster,
    namespace: string,
  ) {
    super(at, namespace);
  }

  /** Sends the contents as a set, by default as a publication, and returns its id. */
  async submit(contents: Contents, others: object = {}, path = 'changes'): Promise<string> {
    const item = async ([name, content]: [string, string | null]) => ({
      name,
      baseVersion: (await this.read(name).catch(() => undefined))?.version ?? '0',
      ...(content === null ? { remove: true } : { content, type: 'yaml' }),
    });
    const items = await Promise.all(Object.entries(contents).map(item));
    const query = { namespace: this.namespace, ...(path !== 'changes' && { name: Object.keys(contents)[0] ?? '' }) };
    return (await this.at.api<{ id: string }>('POST', path, { query, body: { items, ...others } })).id;
  }

  async saved(contents: Contents, others?: object): Promise<Buffer> {
    const query = { id: await this.submit(contents, others) };
    return Buffer.from(JSON.stringify(await this.at.api('GET', 'changes/export', { query })));
  }

  addRule(body: object) {
    return this.at.api('PUT', 'rule', { query: { pattern: `${this.namespace}:*:config/*` }, body });
  }

  async proposals(): Promise<Schema['Proposal'][]> {
    const query = { namespace: this.namespace };
    return (await this.at.api<{ items: Schema['Proposal'][] }>('GET', 'proposals', { query })).items;
  }

  /** The tests after this one share the overview. */
  async rejectAll(): Promise<void> {
    for (const { namespace, name, id } of await this.proposals())
      await this.at.api('POST', 'proposal/reject', { query: { namespace, name, id }, body: {} });
  }

  async expectContents(contents: Contents): Promise<void> {
    const read = async (name: string) => [name, (await this.read(name).catch(() => undefined))?.content ?? null];
    await expect
      .poll(async () => Object.fromEntries(await Promise.all(Object.keys(contents).map(read))))
      .toEqual(contents);
  }
}

const environments = (cluster: Cluster, namespace: string) =>
  [new Environment(cluster, `${namespace}-dev`), new Environment(cluster, namespace)] as const;

const filesIn = (scope: Page | ReturnType<typeof dialog>) => scope.locator('.file-list > li');
const fileOf = (page: Page, name: string) => filesIn(page).filter({ has: page.getByRole('button', { name }) });

/** Choosing the file counts as one click. */
async function importFile(user: User, buffer: Buffer, name = 'release.json'): Promise<void> {
  await user.click(button(user.page, 'Import'));
  user.clicks += 1;
  await user.page.locator('input[type=file]').setInputFiles({ name, mimeType: 'application/octet-stream', buffer });
}

test('a release of eight files goes from dev to another namespace, gets one approval, and is taken back', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const [dev, prod] = environments(cluster, namespace);
  const six = (redis: string, timeout: number) =>
    Object.fromEntries([...'abcdef'].map((name) => [`${name}.yaml`, `redis: ${redis}\ntimeout: ${timeout}\n`]));
  const before = (redis: string) => ({ ...six(redis, 5), 'old.yaml': 'a: 1\n' });
  const after = (redis: string) => ({ ...six(redis, 9), 'old.yaml': null, 'new.yaml': 'b: 2\n' });
  await dev.submit(before('one'));
  await prod.submit(before('two'));
  const id = await dev.submit(after('one'), { note: `release of ${namespace}` });
  await prod.addRule({ review: true });
  const token = await newReader(cluster, namespace);
  user.expectStatus(404);

  await user.open({ token, path: `/configurations?namespace=${dev.namespace}` });
  await user.click(tab(page, 'Changes'));
  await expect(rowsOf(page, 'Changes').first()).toContainText(/release of.*nacos.*a\.yaml\s+timeout.*and 4 more files/);
  await user.click(page.getByRole('link', { name: `Change ${id}` }));
  const saved = await downloaded(page, () => user.click(button(dialog(page), 'Save for another environment')));
  user.expectClicks(3);

  await user.open({ token, path: '/configurations' });
  await importFile(user, saved);
  await expect(page.getByRole('table', { name: 'Added keys' })).toHaveText('new.yamlb2');
  await expect(button(dialog(page), '1 file still needs a decision')).toBeDisabled();
  await user.click(button(dialog(page), 'Remove it here too'));
  await user.click(button(dialog(page), 'Propose 8 files'));
  await expect(button(page, 'Approve')).toHaveAttribute('aria-disabled', 'true');
  user.expectClicks(4);
  expect(await prod.proposals()).toHaveLength(1);

  await page.goto('about:blank');
  await user.open();
  const proposals = page.getByRole('region', { name: 'Open proposals' });
  await user.click(proposals.getByRole('link', { name: new RegExp(`and 7 more files have a proposal.*${namespace}`) }));
  await expect(filesIn(page)).toHaveCount(8);
  await expect(changedKeys(fileOf(page, 'f.yaml'))).toHaveText(['timeout5→9']);
  await expect(addedLines(fileOf(page, 'f.yaml'))).toHaveText(['timeout: 9']);
  await user.click(button(page, 'Approve'));
  await user.click(button(dialog(page), 'Approve and publish'));
  await prod.expectContents(after('two'));
  user.expectClicks(3);

  await user.click(page.getByRole('link', { name: /^Change \d+$/ }));
  await expect(dialog(page)).toContainText(`ann-${namespace} · approved by nacos`);
  await user.click(button(dialog(page), 'Undo all'));
  await user.click(button(page.getByRole('dialog', { name: /^Undo change/ }), 'Undo all'));
  await prod.expectContents({ ...before('two'), 'new.yaml': null });
  user.expectClicks(3);
  await expect(rowsOf(page, 'Changes').first()).toContainText('takes back change');
});

test('an import warns of values of the source, and lets a person resolve, edit, rename and leave out @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const [dev, prod] = environments(cluster, namespace);
  await dev.submit({ 'host.yaml': 'redis: a\nttl: 1\n', 'pay-dev.yaml': 'ttl: 1\n', 'own.yaml': 'a: 1\n' });
  await prod.submit({
    'host.yaml': 'redis: b\r\nttl: 1\r\n',
    'pay-prod.yaml': 'ttl: 1\n',
    'own.yaml': 'a: 1\n',
    'both.yaml': 'a: 1\n',
  });
  const saved = await dev.saved({
    'host.yaml': 'redis: c\nttl: 2\n',
    'pay-dev.yaml': `ttl: 1\ncallback: pay.${dev.namespace}.shop\n`,
    'own.yaml': 'a: 2\n',
    'both.yaml': 'a: 2\n',
  });
  user.expectStatus(400);
  await user.open({ path: '/configurations' });
  await importFile(user, Buffer.from(saved.toString().replace('ttl: 2', 'ttl: 3')));
  await expect(dialog(page).getByRole('alert')).toContainText('or is no saved change. Save the change again.');
  const buffer = Buffer.from(`\ufeff${saved}`, 'utf16le');
  await page.locator('input[type=file]').setInputFiles({ name: 'a.json', mimeType: 'application/json', buffer });
  await expect(fileOf(page, 'pay-dev.yaml')).toContainText('It does not exist here');
  await dialog(page).getByLabel('Replace the end of data IDs').fill('-dev.yaml=-prod.yaml');
  const added = page.getByRole('table', { name: 'Added keys' });
  await expect(added).toContainText(/pay-prod.yamlcallback.*may fit only there/);
  await user.checkAccessibility();

  for (const [name, choice] of [
    ['host.yaml', 'Keep this value'],
    ['both.yaml', 'Take it over'],
  ] as const) {
    await button(fileOf(page, name), 'Resolve').click();
    await dialog(page).getByRole('radio', { name: choice }).check();
    await button(dialog(page), 'Merge').click();
    await expect(button(fileOf(page, name), 'Resolve')).toBeHidden();
  }
  await button(fileOf(page, 'pay-prod.yaml'), 'Edit').click();
  await retype(user, 2, 'callback: pay.shop');
  await button(dialog(page), 'Keep this content').click();
  await expect(added).toHaveText('pay-prod.yamlcallbackpay.shop');
  await fileOf(page, 'own.yaml').getByLabel('Leave out').check();
  await button(dialog(page), 'Publish 3 files').click();
  await prod.expectContents({
    'host.yaml': 'redis: b\r\nttl: 2\r\n',
    'pay-prod.yaml': 'ttl: 1\ncallback: pay.shop\n',
    'own.yaml': 'a: 1\n',
    'both.yaml': 'a: 2\n',
  });
  await expect(rowsOf(page, 'Changes')).toHaveCount(2);
});

test('an import and an undo keep what somebody has published meanwhile @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const [dev, prod] = environments(cluster, namespace);
  const all = (content: string) => ({ 'a.yaml': content, 'b.yaml': content, 'c.yaml': content });
  for (const each of [dev, prod]) await each.submit(all('x: 1\ny: 1\n'));
  const saved = await dev.saved(all('x: 2\ny: 1\n'));
  user.expectStatus(409);
  await user.open({ path: '/configurations' });
  await importFile(user, saved);
  await button(fileOf(page, 'b.yaml'), 'Edit').click();
  await retype(user, 1, 'x: 3');
  const checked = page.waitForResponse(
    (it) => it.url().includes('dryRun') && Boolean(it.request().postData()?.includes('x: 3')),
  );
  await button(dialog(page), 'Keep this content').click();
  await checked;
  await prod.submit({ 'a.yaml': 'x: 1\ny: 7\n', 'b.yaml': 'x: 1\ny: 7\n' });
  await button(dialog(page), 'Publish 3 files').click();
  await expect(dialog(page).getByText(/meanwhile/)).toBeInViewport();
  await expect(fileOf(page, 'b.yaml')).toContainText('after your decision');
  await prod.expectContents({ 'c.yaml': 'x: 1\ny: 1\n' });
  await button(dialog(page), 'Resolve').click();
  await button(dialog(page), 'Publish 3 files').click();
  await prod.expectContents({ 'a.yaml': 'x: 2\ny: 7\n', 'b.yaml': 'x: 3\ny: 7\n', 'c.yaml': 'x: 2\ny: 1\n' });

  await expect(rowsOf(page, 'Changes')).toHaveCount(3);
  await rowsOf(page, 'Changes').first().getByRole('link').click();
  await button(dialog(page), 'Undo all').click();
  await prod.publish('x: 9\n', 'b.yaml', { note: 'hotfix' });
  await button(dialog(page), 'Undo all').click();
  await expect(dialog(page).getByRole('alert')).toContainText(
    /Nothing is undone.*b\.yaml Version \d+ · nacos · hotfix/,
  );
  await prod.expectContents({ 'a.yaml': 'x: 2\ny: 7\n' });
  await user.checkAccessibility();
  await button(dialog(page), 'Undo the other 2 files').click();
  await prod.expectContents({ 'a.yaml': 'x: 1\ny: 7\n', 'b.yaml': 'x: 9\n', 'c.yaml': 'x: 1\ny: 1\n' });
});

test('the editor of an import settles no conflict with a value of the target @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const [dev, prod] = environments(cluster, namespace);
  await dev.submit({ 'own.yaml': 'timeout: 5\n', 'pay.yaml': 'x: 1\ny: 1\n' });
  await prod.submit({ 'own.yaml': 'timeout: 30\n', 'pay.yaml': 'x: 1\ny: 1\n' });
  const saved = await dev.saved({ 'own.yaml': 'timeout: 9\n', 'pay.yaml': 'x: 2\ny: 1\n' });
  const [own, pay] = [fileOf(page, 'own.yaml'), fileOf(page, 'pay.yaml')];
  user.expectStatus(409);
  await user.open({ path: '/configurations' });
  await importFile(user, saved);
  await expect(button(own, 'Resolve')).toBeVisible();
  await expect(button(own, 'Edit')).toBeHidden();
  await button(own, 'Resolve').click();
  await dialog(page).getByRole('radio', { name: 'Keep this value' }).check();
  await button(dialog(page), 'Merge').click();
  await expect(button(own, 'Edit')).toBeVisible();

  await button(pay, 'Edit').click();
  await retype(user, 1, 'x: 3');
  const checked = page.waitForResponse(
    (it) => it.url().includes('dryRun') && Boolean(it.request().postData()?.includes('x: 3')),
  );
  await button(dialog(page), 'Keep this content').click();
  await checked;
  await prod.publish('x: 1\ny: 7\n', 'pay.yaml');
  await button(dialog(page), 'Publish 1 file').click();
  await expect(button(pay, 'Resolve')).toBeVisible();
  await expect(button(pay, 'Edit')).toBeHidden();
  await button(pay, 'Resolve').click();
  await button(pay, 'Edit').click();
  await button(dialog(page), 'Keep this content').click();
  await button(dialog(page), 'Publish 1 file').click();
  await prod.expectContents({ 'own.yaml': 'timeout: 30\n', 'pay.yaml': 'x: 3\ny: 7\n' });
});

test('the undo of one file of a set leads to the undo of all @long', async ({ user, page, cluster, namespace }) => {
  const [, prod] = environments(cluster, namespace);
  await prod.submit({ [ORDERS]: YAML, 'pay.yaml': YAML });
  const id = await prod.submit({ [ORDERS]: CHANGED, 'pay.yaml': CHANGED });
  await prod.addRule({ review: true });
  await user.open({ path: '/configuration?name=pay.yaml&tab=versions' });
  await button(page, 'Undo').click();
  await expect(dialog(page)).toContainText('belongs to a change of 2 files');
  await user.checkAccessibility();
  await page.getByRole('link', { name: `Undo all in change ${id}` }).click();
  await button(dialog(page), 'Undo all').click();
  await expect(dialog(page)).toContainText('An undo passes it at once');
  await button(dialog(page), 'Undo all').click();
  await prod.expectContents({ [ORDERS]: YAML, 'pay.yaml': YAML });

  user.expectStatus(403);
  await expect(rowsOf(page, 'Changes')).toHaveCount(3);
  await rowsOf(page, 'Changes').first().getByRole('link').click();
  await button(dialog(page), 'Undo all').click();
  await button(page.getByRole('dialog', { name: /^Undo change/ }), 'Undo all').click();
  await expect(dialog(page).getByRole('alert')).toContainText('does not let this undo pass. Untick the files');
});

test('an import names the proposals that it meets, and the edits that it would drop @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const [dev, prod] = environments(cluster, namespace);
  const all = (content: string) => ({ 'a.yaml': content, 'b.yaml': content });
  for (const each of [dev, prod]) await each.submit(all('x: 1\n'));
  const saved = await dev.saved(all('x: 2\n'));
  await prod.addRule({ review: true });
  const id = await prod.submit({ 'a.yaml': 'x: 2\n', 'b.yaml': 'x: 3\n' }, {}, 'proposal');
  const link = page.getByRole('link', { name: `Proposal ${id}` });
  await user.open({ path: '/configurations' });
  await importFile(user, saved);
  const notice = dialog(page).getByRole('status').filter({ has: link });
  await expect(notice).toContainText('Edits made there are not carried over.');
  await expect(notice.locator('.file-names')).toHaveText('These files would differ from that proposal: b.yaml');
  await expect(link).toHaveAttribute('href', new RegExp(`proposal=(%22)?${id}`));
  await user.checkAccessibility();

  await page.goto('about:blank');
  await user.open({ token: await newReader(cluster, namespace), path: '/configurations' });
  await importFile(user, saved);
  await expect(notice).toContainText('An open proposal by nacos also changes: a.yaml, b.yaml');
  await prod.rejectAll();
});

test('an import asks before Escape discards its edits @long', async ({ user, page, cluster, namespace }) => {
  const [dev, prod] = environments(cluster, namespace);
  for (const each of [dev, prod]) await each.submit({ 'a.yaml': 'x: 1\n' });
  const saved = await dev.saved({ 'a.yaml': 'x: 2\n' });
  const question = page.getByRole('dialog', { name: 'Discard your edits?' });
  const escapeAndStay = async () => {
    await button(dialog(page), 'Cancel').press('Escape');
    await button(question, 'Keep editing').click();
    await expect(question).toBeHidden();
  };
  await user.open({ path: '/configurations' });
  await importFile(user, saved);
  await button(dialog(page), 'Edit').click();
  await retype(user, 1, 'x: 3');
  await escapeAndStay();
  await button(dialog(page), 'Keep this content').click();
  await escapeAndStay();
  await expect(addedLines(dialog(page))).toHaveText(['x: 3']);
  await button(dialog(page), 'Cancel').press('Escape');
  await button(question, 'Discard').click();
  await expect(page.getByRole('dialog')).toHaveCount(0);
});

test('an import points to a wrong file name, a wrong namespace, and a changed value of the source @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const [dev, prod] = environments(cluster, namespace);
  await dev.submit({ 'a.yaml': 'host: a\n', 'b.yaml': 'x: 1\n', 'c.yaml': 'x: 1\n' });
  await prod.submit({ 'a.yaml': 'host: a\n' });
  const buffer = await dev.saved({
    'a.yaml': `host: a.${dev.namespace}.shop\n`,
    'b.yaml': 'x: 2\n',
    'c.yaml': 'x: 2\n',
  });
  user.expectStatus(400);
  user.expectStatus(404);
  await user.open({ path: '/configurations' });
  await importFile(user, buffer, 'release.txt');
  await expect(dialog(page).getByRole('alert')).toContainText('must end in .json');
  await page.locator('input[type=file]').setInputFiles({ name: 'a.json', mimeType: 'application/json', buffer });
  await expect(dialog(page)).toContainText(`Most of the changed files do not exist in ${namespace}.`);
  await expect(page.getByRole('table', { name: 'Changed keys that name the source' })).toContainText('a.yamlhost');
  await expect(page.getByRole('table', { name: 'Added keys' })).not.toContainText('host');
});

test('a hotfix outdates a proposed set, a second import replaces it, and a reader of one file sees only that @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const [dev, prod] = environments(cluster, namespace);
  for (const each of [dev, prod]) await each.submit({ [ORDERS]: YAML, 'pay.yaml': YAML });
  const saved = await dev.saved({ [ORDERS]: CHANGED, 'pay.yaml': CHANGED });
  const token = await newReader(cluster, namespace);
  const propose = async () => {
    await page.goto('about:blank');
    await user.open({ token, path: '/configurations' });
    await importFile(user, saved);
    await button(dialog(page), 'Propose 2 files').click();
    await expect(button(page, 'Withdraw')).toBeVisible();
  };
  await propose();
  await page.goto('about:blank');
  await user.open({ path: `${ORDERS_PATH}&tab=proposals` });
  await button(page, 'Approve').click();
  await expect(button(dialog(page), 'Approve and publish')).toBeEnabled();
  await user.checkAccessibility();
  await prod.publish(YAML.replace('60', '5'), 'pay.yaml');
  await expect(dialog(page)).toContainText('Changed since the proposal was opened: pay.yaml.');
  await expect(button(dialog(page), 'Approve and publish')).toBeDisabled();
  await propose();
  expect(await prod.proposals()).toMatchObject([{ outdated: false }]);

  const [username, password, role] = [`bob-${namespace}`, 'password-of-bob', `orders-${namespace}`];
  await cluster.api('POST', 'user', { query: { name: username }, body: { password, roles: [role] } });
  const permission = { role, resource: `${namespace}:*:config/${ORDERS}`, action: 'rw' };
  await cluster.api('POST', 'permission', { query: permission });
  await page.goto('about:blank');
  await user.open({ token: await cluster.login({ username, password }), path: `${ORDERS_PATH}&tab=proposals` });
  await expect(page.getByText('2 files change together: orders.yaml, and 1 that you may not read')).toBeVisible();
  await expect(addedLines(page)).toHaveText(['  port: 9090']);
  await expect(button(page, 'Approve')).toHaveAttribute('aria-disabled', 'true');
  await expect(page.locator('main')).not.toContainText('pay.yaml');
  await prod.rejectAll();
});

test('under a rule an import is one rollout, which each of its files shows and controls @long', async ({
  user,
  page,
  cluster,
  namespace,
  connect,
}) => {
  const [dev, prod] = environments(cluster, namespace);
  for (const each of [dev, prod]) await each.submit({ [ORDERS]: YAML, 'pay.yaml': YAML });
  const released = { [ORDERS]: CHANGED, 'pay.yaml': 'a: 1\n' };
  const saved = await dev.saved(released);
  await listenAt(connect);
  await prod.addRule({ rollout: { steps: ['1'], wait: '10m' } });
  await user.open({ path: '/configurations' });
  await importFile(user, saved);
  await button(dialog(page), 'Roll out 2 files').click();
  await expect(page.getByText('2 files change together: orders.yaml, pay.yaml')).toBeVisible();
  await sideLink(page, 'Overview').click();
  await expect(page.getByRole('region', { name: 'Rollouts' })).toContainText('orders.yaml and 1 more file');

  await user.open({ path: '/configuration?name=pay.yaml&tab=rollout' });
  for (const action of ['Pause', 'Promote']) {
    await button(page, action).click();
    await expect(dialog(page)).toContainText('This concerns all 2 files: orders.yaml, pay.yaml');
    if (action === 'Promote') await expect(addedLines(dialog(page))).toHaveText(['  port: 9090', 'a: 1']);
    await user.checkAccessibility();
    await button(dialog(page), action).click();
    await expect(dialog(page)).toBeHidden();
    if (action === 'Pause') await expect(button(page, 'Resume')).toBeVisible();
  }
  await prod.expectContents(released);
});

test('an import of a zip and a clone open one proposal, also for more files than an author has proposals @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const [dev, prod] = environments(cluster, namespace);
  await cluster.api('POST', 'namespace', { query: { namespace }, body: {} });
  const names = Array.from({ length: 25 }, (_, index) => `${index}.yaml`);
  await dev.submit(Object.fromEntries(names.map((name) => [name, YAML])));
  await prod.addRule({ review: true });
  const sizes = async () => (await prod.proposals()).map(({ files }) => files?.length);
  user.expectStatus(404);
  await user.open({ path: '/configurations' });
  await importFile(user, zipOf({ 'DEFAULT_GROUP/a.yaml': YAML, 'OTHER/b.yaml': YAML }), 'a.zip');
  await expect(dialog(page)).toContainText('One proposal has all 2 configurations');
  await button(dialog(page), 'Propose').click();
  await expect.poll(sizes).toEqual([2]);

  await user.open({ path: `/configurations?namespace=${dev.namespace}` });
  await page.getByRole('checkbox', { name: 'Select all' }).check();
  await button(page, 'Clone').click();
  await dialog(page).getByLabel('To namespace').selectOption(namespace);
  await button(dialog(page), 'Propose').click();
  await expect.poll(sizes).toEqual([2, 25]);
  await prod.rejectAll();
});

test('the history saves all changes since a time, and hostile texts of a set stay text @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const [dev, prod] = environments(cluster, namespace);
  const long = `${'W'.repeat(200)}.yaml`;
  const content = (value: string) => `${JSON.stringify(hostile('key', 90))}: ${JSON.stringify(hostile(value, 300))}\n`;
  await prod.submit({ 'b.yaml': content('theirs') });
  await dev.submit({ [long]: content('value'), 'b.yaml': content('mine') }, { note: hostile('note', 900) });
  await dev.publish('a: 1\n', 'c.yaml');
  user.expectStatus(404);
  await user.open({ path: `${CHANGES}&namespace=${dev.namespace}` });
  await expect(page.getByText('The kept history begins at')).toBeVisible();
  await expectOnlyText(page, 'note');
  await rowsOf(page, 'Changes').last().getByRole('link').click();
  await expectOnlyText(page, 'value');
  await button(dialog(page), 'Undo all').click();
  await expectOnlyText(page, 'note');
  await user.open({ path: `${CHANGES}&namespace=${dev.namespace}` });
  await button(page, 'Save for another environment').click();
  const yesterday = new Date(Date.now() - 24 * 3_600_000).toISOString().slice(0, 16);
  await dialog(page).getByLabel('All changes since').fill(yesterday);
  const saved = await downloaded(page, () => button(dialog(page), 'Save').click());

  await user.open({ path: '/configurations' });
  await importFile(user, saved);
  await expectOnlyText(page, 'value', 'theirs');
  await button(dialog(page), 'Resolve').click();
  await dialog(page).getByRole('radio', { name: 'Take it over' }).check();
  await expectOnlyText(page, 'mine');
  await button(dialog(page), 'Merge').click();
  await page.getByLabel('As a proposal').check();
  await button(dialog(page), 'Propose 3 files').click();
  await expect(button(page, 'Withdraw')).toBeVisible();
  await expectOnlyText(page, 'note', 'value');
  await prod.rejectAll();
});
