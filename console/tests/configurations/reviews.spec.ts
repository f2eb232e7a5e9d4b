// A review shows all that will change, where, and whom it will reach.
import { expect, test } from '../harness/fixtures';
import { rowsOf } from '../harness/locators';
import {
  addedLines,
  button,
  Configurations,
  dialog,
  editor,
  listenAt,
  ORDERS,
  ORDERS_PATH,
  retype,
  YAML,
} from './support';

test('a rollback lists each attribute that it changes @long', async ({ user, page, cluster, namespace }) => {
  const configurations = new Configurations(cluster, namespace);
  const first = await configurations.publish(YAML);
  await configurations.publish(YAML, ORDERS, { description: 'Takes orders', application: 'shop', tags: ['money'] });
  await user.open({ path: `${ORDERS_PATH}&tab=versions&version=${first}` });
  await button(page, 'Roll back').click();
  await expect(dialog(page).getByRole('definition')).toHaveText([
    'Takes orders → empty',
    'shop → empty',
    'money → empty',
  ]);
});

test('no-break and full-width spaces are marked in the editor and the diff, and the check warns @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  await new Configurations(cluster, namespace).publish('a:\n  b: 1\nc: 2\n');
  await user.open({ path: ORDERS_PATH });
  await button(page, 'Edit').click();
  await retype(user, 3, '\u00a0\u3000c: 2');
  await expect(editor(page).locator('.text-mark')).toHaveText(['‹U+00A0›', '‹U+3000›']);
  await button(page, 'Review').click();
  await expect(dialog(page)).toContainText('Line 3, column 1: U+00A0 looks like a space');
  await expect(addedLines(dialog(page))).toHaveText(['‹U+00A0›‹U+3000›c: 2']);
});

test('a marked namespace has its colour, and its review names it and the listeners that it reaches @long', async ({
  user,
  page,
  cluster,
  namespace,
  connect,
}, info) => {
  await cluster.api('POST', 'namespace', { query: { namespace }, body: { name: 'prod' } });
  await new Configurations(cluster, namespace).publish(YAML);
  await listenAt(connect);
  await user.open({ path: `/administration?tab=namespaces&text=${namespace}` });
  const bar = page.getByRole('banner');
  const usual = await bar.evaluate((element) => getComputedStyle(element).backgroundColor);
  await button(page, 'Actions for prod').click();
  await page.getByRole('menuitem', { name: 'Edit' }).click();
  await dialog(page).getByRole('checkbox', { name: 'Production' }).check();
  await button(dialog(page), 'Save').click();
  await expect(bar).toContainText('Production');
  await expect(bar).not.toHaveCSS('background-color', usual);

  await user.open({ path: ORDERS_PATH });
  await button(page, 'Edit').click();
  await retype(user, 2, '  port: 9090');
  await button(page, 'Review').click();
  await expect(dialog(page)).toContainText('Reaches 3 listeners · orders ×3');
  await expect(button(dialog(page), 'Publish to prod')).toBeEnabled();
  await dialog(page).getByRole('radio', { name: 'IP addresses' }).click();
  await user.type('127.0.0.11, 127.0.0.99', dialog(page).getByRole('textbox', { name: 'IP addresses' }));
  await expect(dialog(page)).toContainText('Reaches 1 of 3 listeners · orders · nobody listens at 127.0.0.99');
  await page.screenshot({ path: info.outputPath('review.png') });
});

test('a key that cannot change alone is not taken over, and a line can be @long', async ({
  user,
  page,
  cluster,
  namespace,
}, info) => {
  const target = new Configurations(cluster, `${namespace}-b`);
  await target.publish('host: &h a\ncopy: *h\n');
  await new Configurations(cluster, namespace).publish('host: &h c\ncopy: *h\nport: 1\n');
  await user.open({ path: `/compare?otherNamespace=${target.namespace}` });
  await button(page, `Take over into ${target.namespace}`).click();
  const changes = rowsOf(dialog(page), 'Changes to take over');
  await changes.filter({ hasText: 'host' }).getByRole('checkbox').check();
  await expect(dialog(page)).toContainText('These keys cannot change alone');
  await expect(button(dialog(page), 'Publish')).toBeDisabled();
  await dialog(page).getByRole('radio', { name: 'By line' }).click();
  await changes.filter({ hasText: '&h c' }).getByRole('checkbox').check();
  await page.screenshot({ path: info.outputPath('take-over.png') });
  await button(dialog(page), 'Publish').click();
  await target.expectContent('host: &h c\ncopy: *h\n');
});
