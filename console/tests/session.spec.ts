import { ADMINISTRATOR, Cluster } from './harness/cluster';
import { expect, test } from './harness/fixtures';
import { rowsOf } from './harness/locators';

test('the sign-in keeps the link, opens over the page when the session ends, and signing out deletes drafts', async ({
  page,
  user,
  connect,
}) => {
  await (await connect()).register('orders', { ip: '10.0.14.1', port: 80 });
  user.expectStatus(401);
  await user.open({ token: null, path: '/service?name=orders&instance=10.0.14.1:80@DEFAULT' });
  await page.getByLabel('User name').fill(ADMINISTRATOR.username);
  const password = page.getByRole('textbox', { name: 'Password' });
  await password.fill('wrong');
  await page.keyboard.press('Enter');
  await expect(page.getByRole('alert')).toBeVisible();
  await user.checkAccessibility();
  await password.fill(ADMINISTRATOR.password);
  await page.keyboard.press('Enter');

  await page.getByRole('button', { name: 'Disable' }).click();
  await page.getByLabel('Reason').fill('half written');
  expect(
    await page.evaluate(() => document.cookie + JSON.stringify({ ...localStorage, ...sessionStorage })),
  ).not.toMatch(/eyJ|token/i);
  await page.context().clearCookies();
  await page.keyboard.press('Enter');
  await expect(page.getByRole('dialog', { name: 'Sign in' })).toContainText('Your session has ended');
  await password.fill(ADMINISTRATOR.password);
  await page.keyboard.press('Enter');
  await expect(page.getByRole('dialog', { name: 'Sign in' })).toHaveCount(0);
  const dialog = page.getByRole('dialog', { name: 'Disable' });
  await expect(dialog.getByLabel('Reason')).toHaveValue('half written');
  await dialog.getByRole('button', { name: 'Disable' }).click();
  await dialog.getByRole('button', { name: 'Done' }).click();
  await page.getByRole('button', { name: 'Close' }).click();
  await expect(rowsOf(page, 'Instances')).toHaveText([/Disabled/]);

  await page.evaluate(() => sessionStorage.setItem('rollcall.draft.any', 'text'));
  await page.getByRole('button', { name: ADMINISTRATOR.username, exact: true }).click();
  await page.getByRole('menuitem', { name: 'Sign out' }).click();
  await expect(page.getByRole('heading', { name: 'Sign in to Rollcall' })).toBeVisible();
  expect(await page.evaluate(() => sessionStorage.getItem('rollcall.draft.any'))).toBeNull();
});

test('behind a proxy, an anonymous page names its setting, and the first administrator may use it @long', async ({
  newUser,
}) => {
  const cluster = await Cluster.start(1, ['--operator-token-file', 'data/operator.token']);
  const user = await newUser(cluster);
  const { page } = user;
  try {
    const url = await cluster.proxyUrl({ host: 'console.test', prefix: '/tools/registry' });
    user.expectStatus(403);
    await user.open({ url, path: '/services?namespace=public' });
    const create = async () => {
      await page.getByRole('button', { name: 'Create service' }).click();
      await page.getByLabel('Name', { exact: true }).fill('orders');
      await page.keyboard.press('Enter');
    };
    const refusal = page.getByRole('alert').filter({ hasText: `allowed_origins = ["${new URL(url).origin}"]` });
    await refusal.first().getByRole('button', { name: 'Sign in' }).click();
    await page.getByRole('button', { name: 'Create the first administrator' }).click();
    await page.getByLabel('Setup secret').fill(/setup_secret=(\S+)/.exec(cluster.node(0).log())?.[1] ?? '');
    await page.getByLabel('New password').fill(ADMINISTRATOR.password);
    await page.getByLabel('Repeat the password').fill(ADMINISTRATOR.password);
    await page.keyboard.press('Enter');
    await expect(page.getByRole('button', { name: 'nacos', exact: true })).toBeVisible();
    await create();
    await expect(page.getByRole('heading', { name: 'orders' })).toBeVisible();

    user.expectLostConnections();
    await cluster.node(0).stop();
    await expect(page.getByRole('banner').getByRole('status')).toHaveText('Offline');
    await expect(page.getByText('The last refresh failed.').first()).toBeVisible();
    await expect(page.getByText('0 of 0 healthy')).toBeVisible();
    await user.checkAccessibility();
  } finally {
    await page.goto('about:blank');
    await cluster.remove();
  }
});

test('language and theme are switched and remembered, and another build offers a reload @long', async ({
  page,
  user,
  connect,
}) => {
  await (await connect()).register('orders', { ip: '10.0.15.1', port: 80 });
  await user.open({ path: '/service?name=orders' });
  await page.getByRole('button', { name: 'Theme' }).click();
  await page.getByRole('menuitemradio', { name: 'Dark' }).click();
  await page.getByRole('button', { name: '中文' }).click();
  await page.route('**/rollcall/v1/session', async (route) => {
    await route.fulfill({ json: { ...(await (await route.fetch()).json()), consoleBuild: 'another' } });
  });
  await page.reload();
  await expect(rowsOf(page, '实例')).toHaveText([/健康/]);
  await expect(page.locator('html')).toHaveAttribute('lang', 'zh-CN');
  await expect(page.locator('html')).toHaveCSS('color-scheme', 'dark');
  await expect(page.getByRole('button', { name: '刷新页面' })).toBeVisible();
});
