// The administration: task 19, accounts, the audit log and the backup.

import {
  button,
  Configurations,
  dialog,
  downloaded,
  editor,
  ORDERS,
  ORDERS_PATH,
  tab,
  YAML,
} from './configurations/support';
import { expect, test } from './harness/fixtures';
import { rowsOf, sideLink } from './harness/locators';

const PASSWORD = 'a-password-of-the-test';

test('task 19: a new user who reads one namespace sees nothing else, on no page and in no stream @long', async ({
  user,
  page,
  cluster,
  namespace,
  newUser,
  connect,
}) => {
  const own = new Configurations(cluster, namespace);
  const other = new Configurations(cluster, `classified-${namespace.slice(5)}`);
  await own.publish(YAML);
  await other.publish(`${YAML}key: classified\n`, 'classified.yaml');
  const username = `reader-${namespace}`;
  await user.open();
  await user.click(sideLink(page, 'Administration'));
  await user.click(tab(page, 'Users'));
  await user.click(button(page, 'Create user'));
  await user.type(username);
  await user.click(dialog(page).getByLabel('Password'));
  await user.type(PASSWORD);
  await user.choose(dialog(page).getByLabel('Access to one namespace'), namespace);
  await user.checkAccessibility();
  await user.click(button(dialog(page), 'Create'));
  await expect(page.getByRole('row').filter({ hasText: username })).toContainText(`${namespace}-read`);
  user.expectClicks(8);

  const reader = await newUser();
  reader.expectStatus(403);
  // Keeps all that the page receives, also from the stream.
  await reader.page.addInitScript(() => {
    const original = window.fetch;
    const received = { text: '' };
    Object.assign(window, { received });
    window.fetch = async (...input) => {
      const response = await original(...input);
      const keep = new WritableStream<string>({
        write: (text) => {
          received.text += text;
        },
      });
      response
        .clone()
        .body?.pipeThrough(new TextDecoderStream())
        .pipeTo(keep)
        .catch(() => {});
      return response;
    };
  });
  const received = () =>
    reader.page.evaluate(() => (window as unknown as { received: { text: string } }).received.text);
  const url = await cluster.consoleUrl();
  await reader.open({ url, token: await cluster.login({ username, password: PASSWORD }), path: ORDERS_PATH });
  await expect(editor(reader.page)).toContainText('redis-old');
  await expect(button(reader.page, 'Edit')).toHaveAttribute('aria-disabled', 'true');
  await (await connect({ namespace: other.namespace, application: 'classified' })).register('classified', {
    ip: '10.0.0.9',
    port: 80,
  });
  await other.publish('key: classified\n', 'classified.yaml');
  await own.publish(YAML.replace('60', '61'));
  await expect(editor(reader.page)).toContainText('ttl: 61');
  for (const path of [
    '/',
    '/services',
    '/timeline',
    '/graph',
    '/overrides',
    '/address?ip=10.0.0.9',
    '/cluster',
    '/administration',
  ]) {
    await reader.open({ url, token: null, path });
    await expect(reader.page.locator('.skeleton')).toHaveCount(0);
  }
  await reader.open({ url, token: null, path: '/configurations?text=redis-old' });
  await expect(reader.page.locator('.hit-title a')).toHaveText([ORDERS]);
  await reader.open({ url, token: null, path: '/administration?tab=users' });
  await expect(reader.page.getByText('You have no right to see this')).toBeVisible();
  expect(await received()).toContain('"kind":"configuration"');
  expect(await received()).not.toContain('classified');

  await reader.open({ url, token: null, path: `/configuration?namespace=${other.namespace}&name=classified.yaml` });
  await expect(reader.page.getByText('You have no right to see this')).toBeVisible();
});

test('a token works until it is revoked, as far as its role allows, and the audit log has both @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  await new Configurations(cluster, namespace).publish(YAML);
  const [role, name] = [`deploy-${namespace}`, `pipeline-${namespace}`];
  await user.open({ path: '/administration?tab=roles' });
  await user.click(button(page, 'Add permission'));
  await user.type(role);
  await user.click(dialog(page).getByRole('radio', { name: 'Configurations' }));
  await user.type('orders*', dialog(page).getByLabel('Name', { exact: true }));
  await user.press('Enter');
  await expect(page.getByRole('row').filter({ hasText: role })).toContainText(`${namespace}:*:config/orders*`);

  await user.click(tab(page, 'Tokens'));
  await user.click(button(page, 'Create token'));
  await user.type(name);
  await user.click(dialog(page).getByRole('checkbox', { name: role }));
  await user.click(button(dialog(page), 'Create'));
  const token = await dialog(page).locator('pre').innerText();
  const read = (configuration: string) =>
    cluster.api('GET', 'configuration', { token, query: { namespace, name: configuration } });
  await expect.poll(() => read(ORDERS).catch(String)).toMatchObject({ content: YAML });
  await expect(read('other.yaml')).rejects.toThrow('403');
  await user.click(button(dialog(page), 'Done'));

  await user.open({ path: `/administration?tab=who-can&action=r&name=${ORDERS}` });
  await expect(page.getByRole('row').filter({ hasText: name })).toContainText(role);
  await user.click(page.getByRole('radio', { name: 'Write' }));
  await expect(page.getByRole('row').filter({ hasText: name })).toHaveCount(0);

  await user.click(tab(page, 'Tokens'));
  await user.click(button(page.getByRole('row').filter({ hasText: name }), 'Revoke'));
  await user.click(button(dialog(page), 'Revoke'));
  await expect.poll(() => read(ORDERS).catch(String)).toContain('401');

  await user.click(tab(page, 'Audit log'));
  await user.type(name, page.getByRole('searchbox', { name: 'Search' }));
  await expect(page.getByRole('row').filter({ hasText: 'Refused' }).first()).toBeVisible();
  await user.click(page.getByRole('row').filter({ hasText: 'POST /rollcall/v1/token' }).getByRole('link').first());
  await expect(dialog(page)).toContainText(name);
  await expect(page.locator('body')).not.toContainText(token);
});

test('a namespace is created, renamed and removed, and a backup has what it is asked for @long', async ({
  user,
  page,
  namespace,
}) => {
  await user.open({ path: `/administration?namespace=public&text=${namespace}` });
  await user.click(button(page, 'Create namespace'));
  await user.type(namespace);
  await user.press('Enter');
  await user.click(button(page, `Actions for ${namespace}`));
  await user.click(page.getByRole('menuitem', { name: 'Edit' }));
  await user.type('Staging', dialog(page).getByLabel('Name'));
  await user.press('Enter');
  await expect(page.getByRole('link', { name: 'Staging' })).toBeVisible();

  await user.click(tab(page, 'Backup'));
  const backup = async () => String(await downloaded(page, () => user.click(button(page, 'Download'))));
  const whole = await backup();
  expect(whole).toContain(`"id":"${namespace}","name":"Staging"`);
  expect(whole).toMatch(/\$2[aby]\$[\s\S]*\n\{"end":.*\n$/);
  await user.click(page.getByRole('checkbox', { name: 'Password hashes' }));
  expect(await backup()).not.toMatch(/\$2[aby]\$/);
  await user.checkAccessibility();

  await page.goBack();
  await user.click(button(page, 'Actions for Staging'));
  await user.click(page.getByRole('menuitem', { name: 'Remove' }));
  await user.click(button(dialog(page), 'Remove'));
  await expect(page.getByText('Nothing matches')).toBeVisible();
});

test('users change their own password, and an administrator locks them @long', async ({
  user,
  page,
  cluster,
  namespace,
  newUser,
}) => {
  const username = `person-${namespace}`;
  await cluster.api('POST', 'user', {
    query: { name: username },
    body: { password: PASSWORD, roles: ['ROLE_VIEWER'] },
  });
  const person = await newUser();
  person.expectStatus(401);
  await person.open({ token: await cluster.login({ username, password: PASSWORD }), path: '/configurations' });
  await person.click(button(person.page, username));
  await person.click(person.page.getByRole('menuitem', { name: 'Change password' }));
  await person.type(PASSWORD, person.page.getByLabel('Current password'));
  for (const label of ['New password', 'Repeat the new password'])
    await person.type('another', person.page.getByLabel(label, { exact: true }));
  await person.press('Enter');
  await expect(person.page.getByText('The password is changed')).toBeVisible();
  const token = await cluster.login({ username, password: 'another' });

  await user.open({ path: `/administration?tab=users&text=${username}` });
  await user.click(button(page, `Actions for ${username}`));
  await user.click(page.getByRole('menuitem', { name: 'Lock' }));
  await user.click(button(dialog(page), 'Lock'));
  await expect(page.getByRole('row').filter({ hasText: username })).toContainText('Locked');
  await expect(cluster.api('GET', 'configurations', { token })).rejects.toThrow(/40[13]/);
});

test('an auditor lands in the audit log, gets no other tab, and filters by namespace @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const [username, password] = [`eve-${namespace}`, 'password-of-eve'];
  await cluster.api('POST', 'user', { query: { name: username }, body: { password, roles: ['ROLE_AUDITOR'] } });
  for (const id of [namespace, `${namespace}-b`])
    await cluster.api('PUT', 'configuration', {
      query: { namespace: id, name: 'a' },
      body: { content: 'a', baseVersion: '0' },
    });
  await user.open({ path: '/administration?tab=roles' });
  await expect(rowsOf(page, 'Roles').filter({ hasText: 'ROLE_AUDITOR' })).toContainText('Reads only the audit log');
  await page.goto('about:blank');
  const token = await cluster.login({ username, password });
  await expect(cluster.api('GET', 'configurations', { token })).rejects.toThrow(/403/);
  await user.open({ token });
  await expect(page.getByRole('tab')).toHaveText(['Audit log']);
  await expect(page.getByRole('navigation').getByRole('link')).toHaveText(['Administration']);
  await page.getByRole('tabpanel').getByLabel('Namespace', { exact: true }).fill(`${namespace}-b`);
  // An entry about all namespaces belongs to each of them, and other tests leave such entries too.
  const [rows, ofAll] = [rowsOf(page, 'Audit log'), '*:*:'];
  await expect(rows.filter({ hasNotText: ofAll })).toHaveText([new RegExp(`${namespace}-b`)]);
  await expect(rows.filter({ hasText: ofAll }).filter({ hasText: username })).toContainText('Refused');
});
