// An action on instances weakens no other one, and says what remains.
import { button, dialog } from './configurations/support';
import { expect, test } from './harness/fixtures';

test('CO-31, CO-34: a dialog keeps a longer quarantine, and does not count a weight of 0 @long', async ({
  user,
  page,
  cluster,
  connect,
  namespace,
}) => {
  const ip = '10.0.47.1';
  await (await connect()).registerAll('cart', [
    { ip, port: 80 },
    { ip, port: 81 },
    { ip: '10.0.47.2', port: 80, weight: 0 },
  ]);
  const query = { namespace, name: 'cart', ip };
  const long = { action: 'quarantine', duration: '7d', reason: 'corrupts data' };
  await cluster.api('PATCH', 'instances', { query: { ...query, port: 80 }, body: long });
  await user.open({ path: `/address?ip=${ip}` });
  await button(page, 'Quarantine all').click();
  await expect(dialog(page)).toContainText('Afterwards the service has no healthy instance');
  await expect(dialog(page)).toContainText(/These last longer, and stay as they are:.*corrupts data/);
  await dialog(page).getByLabel('Reason').fill('new kernel');
  await button(dialog(page), 'Quarantine').click();
  await expect(dialog(page)).toContainText('1 instance changed. 1 longer override kept.');
  expect(await cluster.api('GET', 'overrides', { query })).toMatchObject({
    items: [{ reason: 'corrupts data' }, { reason: 'new kernel' }],
  });
});

test('CO-33: a persistent instance with added metadata can be edited @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const query = { namespace, name: 'db', ip: '127.0.0.1' };
  await cluster.api('POST', 'namespace', { query: { namespace }, body: {} });
  await cluster.api('POST', 'instance', { query: { namespace, name: 'db' }, body: { ip: query.ip, port: 1 } });
  await cluster.api('PATCH', 'instances', { query, body: { action: 'metadata', metadata: { zone: 'a' } } });
  await user.open({ path: '/service?name=db&instance=127.0.0.1:1@DEFAULT' });
  await button(page, 'Edit').click();
  const form = page.getByRole('dialog', { name: 'Edit' });
  await form.getByLabel('Weight').fill('8');
  await button(form, 'Save').click();
  await expect
    .poll(() => cluster.api('GET', 'instances', { query }))
    .toMatchObject({ items: [{ effective: { weight: 8 }, overrides: [{ kind: 'metadata' }] }] });
});

test('CO-36: a selection of many services is read again with few requests @long', async ({
  user,
  page,
  cluster,
  connect,
  namespace,
}) => {
  const application = await connect();
  for (let index = 0; index < 60; index++) await application.register(`s${index}`, { ip: '10.0.47.3', port: 80 });
  await user.open({ path: '/instances' });
  await expect(page.getByText('60 rows')).toBeVisible();
  await page.getByLabel('Select all').check();
  await button(page, 'Disable').click();
  await expect(dialog(page)).toContainText('Afterwards these services have no healthy instance');
  const query = { namespace, name: 's0', ip: '10.0.47.3' };
  await cluster.api('PATCH', 'instances', { query, body: { action: 'weight', weight: 2 } });
  let nOfOneService = 0;
  page.on('request', (request) => {
    if (/\/instances\?.*name=/.test(request.url())) nOfOneService++;
  });
  user.expectStatus(409);
  await button(dialog(page), 'Disable').click();
  await expect(dialog(page).getByRole('alert').first()).toContainText('s0');
  expect(nOfOneService).toBe(0);
});

test('DI-4: the subscribers of a service show its last read @long', async ({
  user,
  page,
  cluster,
  connect,
  namespace,
}) => {
  await (await connect()).register('legacy', { ip: '10.0.47.4', port: 80 });
  await user.open({ path: '/service?name=legacy&tab=subscribers' });
  await expect(page.getByText('Nobody has asked for this list since')).toBeVisible();
  const list = `/nacos/v1/ns/instance/list?serviceName=legacy&namespaceId=${namespace}&accessToken=${cluster.token}`;
  await page.request.get(new URL(list, page.url()).href);
  await expect(page.getByText('Last read over HTTP')).toBeVisible({ timeout: 15_000 });
});
