// What a node refuses is told in the language of the user.
import { button, Configurations, dialog, ORDERS_PATH, retype, YAML } from '../configurations/support';
import { ADMINISTRATOR } from '../harness/cluster';
import { expect, test } from '../harness/fixtures';

test('daily errors are in Chinese, and do not call a proxy the node @long', async ({
  page,
  user,
  cluster,
  namespace,
}) => {
  await new Configurations(cluster, namespace).publish(YAML);
  user.expectStatus(400, 401);
  await user.open({ token: null, path: '/configurations' });
  await button(page, '中文').click();
  await page.getByLabel('用户名').fill(ADMINISTRATOR.username);
  const [password, alert] = [page.getByRole('textbox', { name: '密码' }), page.getByRole('alert')];
  await password.fill('wrong');
  await page.keyboard.press('Enter');
  await expect(alert).toHaveText('用户名或密码错误');
  await password.fill(ADMINISTRATOR.password);
  await page.keyboard.press('Enter');

  await button(page, '创建配置').click();
  await user.type('no blanks.yaml', dialog(page).getByLabel('Data ID'));
  await page.keyboard.press('Enter');
  await expect(alert).toHaveText(/^名称：含有不允许的字符/);

  await user.open({ path: ORDERS_PATH });
  await button(page, '编辑').click();
  await retype(user, 3, '  port: 1');
  await expect(page.getByText('键 "port" 已在第 2 行出现')).toBeVisible();
});
