// Namespaces as users of Nacos expect them: in bookmarks, remembered, and by name.
import { button, Configurations, dialog, editor, ORDERS, YAML } from './configurations/support';
import { expect, test } from './harness/fixtures';
import { rowsOf, sideLink } from './harness/locators';

test('a bookmark of Nacos opens, and the next visit begins in its namespace @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  await new Configurations(cluster, namespace).publish(YAML);
  await user.open({ path: `/configdetail?serverId=center&dataId=${ORDERS}&group=DEFAULT_GROUP` });
  await expect(editor(page)).toContainText('port: 8080');
  const base = await cluster.consoleUrl();
  await page.goto('about:blank');
  await page.goto(`${base}#/configurationManagement?dataId=&group=`);
  await expect(rowsOf(page, 'Configurations')).toHaveText([/orders.yaml/]);
  await expect(page.locator('.namespace-button')).toHaveText(namespace);
  await page.goto(`${base}#/serviceManagement?namespace=`);
  await expect(page).toHaveURL(/#\/services\?namespace=public$/);
});

test('a link from a visit in the remembered namespace shows a colleague that namespace', async ({
  user,
  newUser,
  page,
  cluster,
  namespace,
}) => {
  await new Configurations(cluster, namespace).publish(YAML);
  await user.open();
  await page.goto('about:blank');
  await page.goto(await cluster.consoleUrl());
  await sideLink(page, 'Configurations').click();
  await expect(rowsOf(page, 'Configurations')).toHaveText([/orders.yaml/]);

  const colleague = await newUser();
  await colleague.open({ path: '/?namespace=public' });
  await colleague.page.goto('about:blank');
  await colleague.page.goto(page.url());
  await expect(colleague.page.locator('.namespace-button')).toHaveText(namespace);
  await expect(rowsOf(colleague.page, 'Configurations')).toHaveText([/orders.yaml/]);
});

test('access to one namespace makes a role with its name @long', async ({ user, page, cluster, namespace }) => {
  await cluster.api('POST', 'namespace', { query: { namespace }, body: { name: '生产 EU' } });
  await user.open({ path: '/administration?tab=users' });
  await button(page, 'Create user').click();
  await dialog(page).getByRole('textbox').first().fill(`bo-${namespace}`);
  await dialog(page).locator('input[type=password]').fill('password-of-bo');
  await dialog(page).getByLabel('Access to one namespace').selectOption(namespace);
  await dialog(page).locator('[type=submit]').click();
  await expect(dialog(page)).toBeHidden();
  await user.open({ path: '/administration?tab=roles&text=生产 EU' });
  await expect(rowsOf(page, 'Roles')).toHaveText([/生产-EU-read.*生产 EU:\*:\*/]);
});
