// Webhooks, with a receiver on loopback.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { button, dialog } from './configurations/support';
import { expect, test } from './harness/fixtures';
import { expectOnlyText, hostile } from './hostile';

test('a webhook is added, tested and removed; its URL stays hidden, and what its receiver says stays text @long', async ({
  user,
  page,
  namespace,
}) => {
  const paths: (string | undefined)[] = [];
  let reply = { errcode: 310000, errmsg: hostile('reply', 150) };
  const receiver = createServer((request, response) => {
    paths.push(request.url);
    response.end(JSON.stringify(reply));
  }).unref();
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  const origin = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  const [chat, program] = [`chat-${namespace}`, `program-${namespace}`];
  const add = async (name: string, format: string) => {
    await user.click(button(page, 'Add webhook'));
    await user.type(name);
    await user.choose(dialog(page).getByLabel('Format'), format);
    await user.type(`${origin}/send?key=open-sesame`, dialog(page).getByLabel('URL'));
    await user.type(hostile('pattern', 200), dialog(page).getByLabel('Namespaces'));
    await user.checkAccessibility();
    await user.click(button(dialog(page), 'Create'));
  };
  await user.open({ path: '/administration?tab=webhooks' });
  await add(program, 'Standard');
  await expect(dialog(page)).toContainText('whsec_');
  await user.click(button(dialog(page), 'Done'));
  await add(chat, 'WeCom');

  await user.click(page.getByRole('link', { name: chat }));
  await expect(dialog(page)).toContainText('No namespace has this ID:');
  await user.click(button(dialog(page), 'Send test'));
  const attempts = page.getByRole('list', { name: 'Last attempts' }).getByRole('listitem');
  await expect(attempts).toContainText(['errcode 310000']);
  await expectOnlyText(page, 'pattern', 'reply');
  reply = { errcode: 0, errmsg: 'ok' };
  await user.click(button(dialog(page), 'Send test'));
  await expect(attempts).toContainText(['Delivered', 'Failed']);
  await user.checkAccessibility();
  await user.click(button(dialog(page), 'Close'));
  await expect(page.getByRole('row').filter({ hasText: chat })).toContainText(`WorkingWeCom${origin}13 types`);
  await expect(page.locator('body')).not.toContainText(/open-sesame|whsec_/);
  expect(paths).toEqual(['/send?key=open-sesame', '/send?key=open-sesame']);

  for (const name of [chat, program]) {
    await user.click(button(page, `Actions for ${name}`));
    await user.click(page.getByRole('menuitem', { name: 'Remove' }));
    await user.click(button(dialog(page), 'Remove'));
    await expect(page.getByRole('link', { name })).toHaveCount(0);
  }
  receiver.close();
});
