// An action is as wide as it looks, and can be finished on the screen.
import {
  button,
  CHANGED,
  Configurations,
  dialog,
  editor,
  ORDERS,
  ORDERS_PATH,
  retype,
  YAML,
} from './configurations/support';
import { expect, test } from './harness/fixtures';
import { rowsOf } from './harness/locators';

test('selecting all of 300 rows takes all, also those that were not loaded', async ({
  user,
  page,
  cluster,
  connect,
  namespace,
}) => {
  const instances = Array.from({ length: 300 }, (_, index) => ({ ip: '10.0.30.1', port: 1_000 + index }));
  await (await connect()).registerAll('many', instances);
  await user.open({ path: '/service?name=many' });
  await expect(page.getByText(/^200 (of 300 rows|rows so far)/)).toBeVisible();
  await page.getByLabel('Select all').check();
  await expect(page.getByText('300 selected')).toBeVisible();
  await button(page, 'Disable').click();
  await expect(dialog(page)).toContainText('Afterwards the service has no healthy instance');
  await button(dialog(page), 'Disable').click();
  await expect(dialog(page)).toContainText('300 instances changed.');
  expect(await cluster.api('GET', 'services', { query: { namespace } })).toMatchObject({
    items: [{ instances: { disabled: 300, healthy: 0 } }],
  });
});

test('the quarantine of a machine names production and last instances, takes any time, and ends there @long', async ({
  user,
  page,
  cluster,
  connect,
  namespace,
}) => {
  const [ip, production] = ['10.0.31.1', `${namespace}-prod`];
  await cluster.api('POST', 'namespace', {
    query: { namespace: production },
    body: { name: 'live', production: true },
  });
  await (await connect()).registerAll('cart', [
    { ip, port: 80 },
    { ip: '10.0.31.2', port: 80 },
  ]);
  await (await connect({ namespace: production })).register('pay', { ip, port: 81 });
  const query = { namespace, name: 'cart', ip };
  await cluster.api('PATCH', 'instances', { query, body: { action: 'disable' } });
  await user.open({ path: `/address?ip=${ip}` });
  await button(page, 'Quarantine all').click();
  await expect(dialog(page).locator('.banner')).toHaveText([/these services have no healthy instance to call:pay/]);
  await dialog(page).getByLabel('Other').check();
  await dialog(page).getByLabel('Duration').fill('3');
  await button(dialog(page), 'Quarantine, also in live').click();
  await expect(page.getByRole('dialog')).toHaveCount(0);
  type Overrides = { items: { kind: string; since: string; until: string }[] };
  const overrides = async () => (await cluster.api<Overrides>('GET', 'overrides', { query: { ip } })).items;
  const quarantines = (await overrides()).filter(({ kind }) => kind === 'quarantine');
  const minutes = quarantines.map(({ since, until }) => Math.round((Date.parse(until) - Date.parse(since)) / 60_000));
  expect(minutes).toEqual([3, 3]);

  await button(page, 'End quarantine').click();
  await expect(dialog(page)).toContainText(`Clients still do not get ${ip}:80:`);
  await button(dialog(page), 'End, also in live').click();
  await expect.poll(overrides).toMatchObject([{ kind: 'disabled' }]);
});

test('a promotion warns of a hotfix also after an edit, and a rule explains why nothing is gray @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const configurations = new Configurations(cluster, namespace);
  const publishGray = (content: string, baseVersion: string) =>
    cluster.api<{ version: string }>('PUT', 'configuration/gray', {
      query: { namespace, name: ORDERS },
      body: { content, baseVersion, ips: ['127.0.0.9'] },
    });
  await configurations.publish(YAML);
  const { version } = await publishGray(CHANGED, '0');
  await configurations.publish(`${YAML}hotfix: true\n`);
  await publishGray(`${CHANGED}more: 1\n`, version);
  await user.open({ path: `${ORDERS_PATH}&tab=gray` });
  await button(page, 'Promote').click();
  await expect(dialog(page)).toContainText('was changed after this gray release began');
  await page.keyboard.press('Escape');

  await configurations.publish(YAML, 'ruled.yaml');
  await cluster.api('PUT', 'rule', { query: { pattern: `${namespace}:*:config/ruled.yaml` }, body: { review: true } });
  await user.open({ path: '/configuration?name=ruled.yaml&tab=gray' });
  await expect(page.getByText('a gray release can have neither')).toBeVisible();
  await button(page, 'Start a gray release').click();
  await retype(user, 2, '  port: 9090');
  await button(page, 'Review').click();
  await expect(dialog(page)).toContainText('This is no gray release');
});

test('a file that the target lacks can be edited before it is taken over @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const target = new Configurations(cluster, `${namespace}-b`);
  await cluster.api('POST', 'namespace', { query: { namespace: target.namespace }, body: {} });
  await new Configurations(cluster, namespace).publish(YAML, ORDERS, { description: 'Orders' });
  user.expectStatus(404);
  await user.open({ path: `/compare?otherNamespace=${target.namespace}` });
  await page.getByRole('button', { name: /^Take over/ }).click();
  await button(dialog(page), 'Edit first').click();
  await editor(page).click();
  await retype(user, 2, '  port: 9090');
  await button(page, 'Review').click();
  await button(dialog(page), 'Publish').click();
  await target.expectContent(CHANGED);
  expect(await target.read()).toMatchObject({ description: 'Orders', type: 'yaml' });
});

test('a low window shows each row of a short table, and the error of a long dialog @long', async ({
  user,
  page,
  connect,
}) => {
  await (await connect()).registerAll(
    'three',
    [80, 81, 82].map((port) => ({ ip: '10.0.32.1', port })),
  );
  for (const [width, height] of [
    [390, 720],
    [1366, 625],
  ] as const) {
    await page.setViewportSize({ width, height });
    await user.open({ path: '/service?name=three' });
    await expect(rowsOf(page, 'Instances')).toHaveCount(3);
    expect(await page.locator('.table-scroller').evaluate((box) => box.scrollHeight - box.clientHeight)).toBe(0);
  }
  user.expectStatus(400);
  await user.open({ path: '/administration?tab=webhooks' });
  await button(page, 'Add webhook').click();
  await user.type('no such name');
  await user.type('http://127.0.0.1:1/', dialog(page).getByLabel('URL'));
  await button(dialog(page), 'Create').click();
  await expect(dialog(page).getByRole('alert')).toBeInViewport({ ratio: 1 });
});
