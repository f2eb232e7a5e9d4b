// The callers with the most requests and errors.
import { tab } from './configurations/support';
import { expect, test } from './harness/fixtures';
import { rowsOf } from './harness/locators';

test('a client in a loop has the most requests, and a script the most errors @long', async ({
  page,
  user,
  connect,
  cluster,
  namespace,
}) => {
  const looping = await connect({ node: 1, ip: '10.0.19.1', application: 'orders' });
  for (let round = 0; round < 150; round++) await looping.subscribe('stock');
  await (await connect({ ip: '10.0.19.2', application: 'cart' })).subscribe('stock');
  const missing = new URL(`/nacos/v1/cs/configs?tenant=${namespace}&group=G&dataId=db.yaml`, cluster.node(0).origin);
  for (let round = 0; round < 40; round++)
    await (await fetch(missing, { headers: { 'user-agent': 'poll.sh' } })).text();

  await user.open({ path: '/clients' });
  await tab(page, 'Most requests').click();
  await page.getByRole('searchbox').fill('10.0.19.');
  await expect(rowsOf(page, 'Most requests').first()).toContainText(/10\.0\.19\.1\s*15\d.*orders.*naming\/stock/);
  await user.checkAccessibility();
  await tab(page, 'Most errors').click();
  await page.getByRole('searchbox').fill('poll.sh');
  await expect(rowsOf(page, 'Most errors')).toHaveText([/40\s*code 40\d.*poll\.sh.*config\/db\.yaml/]);
});
