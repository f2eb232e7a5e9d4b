// Logins at a real provider of OpenID Connect, from a console behind a proxy with its own name and prefix.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { Page } from '@playwright/test';
import { button, Configurations, dialog, editor, ORDERS_PATH, retype, tab, YAML } from './configurations/support';
import { Cluster, WITH_LOGINS } from './harness/cluster';
import { test as base, expect } from './harness/fixtures';
import { rowsOf } from './harness/locators';
import type { ClusterNode } from './harness/node';
import { startProxy } from './harness/proxy';
import { expectOnlyText, hostile } from './hostile';

const INSTALLER = fileURLToPath(new URL('../../scripts/identity-providers.sh', import.meta.url));

const test = base.extend<{ isSetUpForNacos: boolean; company: { url: string; cluster: Cluster } }>({
  isSetUpForNacos: [false, { option: true }],
  company: async ({ user, isSetUpForNacos }, use) => {
    // The provider and the node must know the URL of the proxy when they start.
    const nodes: ClusterNode[] = [];
    const script = execFileSync(INSTALLER, ['oidc'], { encoding: 'utf8' }).trim();
    const proxy = await startProxy(nodes, { host: 'ops.test', prefix: isSetUpForNacos ? '/nacos' : '/tools/registry' });
    const redirect = isSetUpForNacos ? `${proxy.url}v1/auth/oidc/callback` : proxy.url;
    const provider = spawn(process.execPath, [script, '0', redirect], { stdio: ['ignore', 'pipe', 'ignore'] });
    try {
      const issuer = String(await once(provider.stdout, 'data', { signal: AbortSignal.timeout(60_000) })).trim();
      const settings = {
        issuer,
        'client-id': 'rollcall',
        'client-secret': 'secret of+rollcall',
        ...(!isSetUpForNacos && { 'redirect-url': redirect }),
        'admin-group': 'platform',
      };
      const cluster = await Cluster.start(1, [
        ...WITH_LOGINS,
        ...Object.entries(settings).flatMap(([name, value]) => [`--oidc-${name}`, value]),
      ]);
      nodes.push(...cluster.nodes);
      user.expectOrigin(issuer);
      await use({ url: proxy.url, cluster });
      await user.page.goto('about:blank');
      await cluster.remove();
    } finally {
      provider.kill();
      proxy.close();
    }
  },
});

async function signIn(page: Page, name: string): Promise<void> {
  await button(page, 'Continue with single sign-on').click();
  await page.getByLabel('Login').fill(name);
  await page.getByLabel('Password').fill(`${name}-password`);
  await button(page, 'Continue').click();
  await expect(button(page, `OIDC_${name}`)).toBeVisible();
}

test('a login at the provider returns to its page, with the role of a group', async ({
  user,
  page,
  company: { url },
}) => {
  const path = '/administration?tab=users';
  await user.open({ url, path, token: null });
  await signIn(page, 'ann');
  await expect(page).toHaveURL(user.urlOf(url, path));
  await expect(rowsOf(page, 'Users').filter({ hasText: 'OIDC_ann' })).toContainText(
    'OIDCROLE_ADMIN through platformActive',
  );
  await button(page, 'OIDC_ann').click();
  await expect(page.getByRole('menuitem')).toHaveText(['Sign out']);
});

test.describe('with the redirect URL of Nacos at the provider', () => {
  test.use({ isSetUpForNacos: true });

  test('a login needs no setting @long', async ({ user, page, company: { url } }) => {
    const path = '/administration?tab=users';
    await user.open({ url, path, token: null });
    await signIn(page, 'ann');
    await expect(page).toHaveURL(user.urlOf(url, path));
  });
});

test('a refused login says so, and a group has no rights until it gets a role @long', async ({
  user,
  page,
  newUser,
  company: { url, cluster },
}) => {
  user.expectStatus(403);
  await user.open({ url, token: null });
  await button(page, 'Continue with single sign-on').click();
  await button(page, 'Cancel').click();
  await expect(page.getByRole('alert')).toContainText('access_denied');
  await user.checkAccessibility();
  await signIn(page, 'bob');
  await expect(page.getByText('none of your groups has a role')).toBeVisible();

  await cluster.api('POST', 'group-role', {
    query: { provider: 'oidc', group: hostile('group', 200), role: 'ROLE_OPERATOR' },
  });
  const administrator = await newUser(cluster);
  const desk = administrator.page;
  await administrator.open({ path: '/administration?tab=groups' });
  await button(desk, 'Give a group a role').click();
  await dialog(desk).getByLabel('Group', { exact: true }).fill('shop');
  await button(dialog(desk), 'Save').click();
  const shop = rowsOf(desk, 'Groups').filter({ hasText: 'shop' });
  await expect(shop).toContainText('ROLE_VIEWEROIDC_bob');
  await expectOnlyText(desk, 'group');
  await administrator.checkAccessibility();
  await administrator.open({ path: '/administration?tab=who-can&action=r&name=any' });
  await expect(rowsOf(desk, 'Who can').filter({ hasText: 'OIDC_bob' })).toContainText('ROLE_VIEWER through shop');
  await tab(desk, 'Groups').click();
  await button(desk, 'Take ROLE_VIEWER from shop').click();
  await button(dialog(desk), 'Remove').click();
  await expect(dialog(desk)).toBeHidden();
  await desk.mouse.move(0, 0);
  await expect(shop).toHaveCount(0);
  await desk.close();
});

test('a draft outlasts the way to the provider, but only for its author @long', async ({
  user,
  page,
  namespace,
  company: { url, cluster },
}) => {
  await new Configurations(cluster, namespace).publish(YAML);
  await cluster.api('POST', 'group-role', { query: { provider: 'oidc', group: 'shop', role: 'ROLE_OPERATOR' } });
  user.expectStatus(401);
  page.on('dialog', (question) => question.accept());
  await user.open({ url, path: ORDERS_PATH, token: null });
  await signIn(page, 'ann');
  await button(page, 'Edit').click();
  await retype(user, 2, '  port: 9090');
  for (const [name, port] of [
    ['ann', '9090'],
    ['bob', '8080'],
  ] as const) {
    await page.context().clearCookies();
    await signIn(page, name);
    await expect(editor(page)).toContainText(port);
  }
});
