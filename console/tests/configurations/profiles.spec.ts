// Profiles and routes in conflicts and approvals, in both languages, and the neighbours of a dead service.
import { expect, test } from '../harness/fixtures';
import { expectOnlyText, hostile } from '../hostile';
import { button, Configurations, changedKeys, dialog, editor, newReader, ORDERS, ORDERS_PATH, retype } from './support';

const WORDS = {
  en: { edit: 'Edit', merge: 'Merge', mine: 'Keep yours', count: '13 keys change' },
  zh: { edit: '编辑', merge: '合并', mine: '保留你的', count: '13 个键有变更' },
};

const profile = (name: string, keys: string) => `---\nspring.config.activate.on-profile: ${name}\n${keys}`;
const gateway = (uri: string, more = '') =>
  `threads: 1\n${profile('prod', `routes:\n  - id: pay\n    uri: ${uri}\n    filters:\n      - Strip=1\n${more}`)}`;

for (const [language, words] of Object.entries(WORDS)) {
  test(`${language}: a conflict names its profile and route, and other edits stay with theirs @long`, async ({
    user,
    page,
    cluster,
    namespace,
  }) => {
    const configurations = new Configurations(cluster, namespace);
    await configurations.publish(gateway('lb://pay'));
    await user.open({ path: ORDERS_PATH });
    if (language === 'zh') await button(page, '中文').click();
    await button(page, words.edit).click();
    await retype(user, 6, '    uri: lb://mine');
    await page.keyboard.press('Control+End');
    await page.keyboard.insertText('      - Auth\n');
    await configurations.publish(gateway('lb://theirs', '  - id: docs\n'));
    await button(page, words.merge).click();
    await expect(dialog(page).getByRole('heading', { level: 3 })).toContainText([
      '#2.routes[0].uri profile prod, route pay',
    ]);
    await expect(dialog(page).getByRole('radio')).toHaveCount(2);
    await dialog(page).getByRole('radio', { name: words.mine }).click();
    await user.checkAccessibility();
    await page.screenshot({ path: test.info().outputPath('conflict.png') });
    await button(dialog(page), words.merge).click();
    await expect(editor(page).locator('.cm-line')).toHaveText(
      gateway('lb://mine', '      - Auth\n  - id: docs\n').split('\n'),
    );
  });

  test(`${language}: an approval shows each changed key with its profile @long`, async ({
    user,
    page,
    cluster,
    namespace,
  }) => {
    const keys = (value: string) => Array.from({ length: 11 }, (_, n) => `pool.size${n}: ${value}\n`).join('');
    const before = `opens: "22:30"\n${profile('prod', `url: db-old\n${keys('1')}`)}`;
    const content = `opens: 22:30\n${profile('prod', `url: db-new\n${keys('2')}`)}`;
    const baseVersion = await new Configurations(cluster, namespace).publish(before);
    const [query, token] = [{ namespace, name: ORDERS }, await newReader(cluster, namespace)];
    await cluster.api('POST', 'proposal', { query, token, body: { content, baseVersion, note: 'new test database' } });
    await user.open({ path: `${ORDERS_PATH}&tab=proposals` });
    if (language === 'zh') await button(page, '中文').click();
    await expect(page.getByText(words.count)).toBeVisible();
    await expect(changedKeys(page).nth(0)).toHaveText('opens"22:30"→22:30');
    await expect(changedKeys(page).nth(1)).toHaveText('#2.urlprofile proddb-old→db-new');
    await page.screenshot({ path: test.info().outputPath('approval.png') });
    await expect(changedKeys(page).last()).toBeInViewport();
  });
}

test('a merge names what it could not keep, and goes by lines at a node that cannot merge @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const configurations = new Configurations(cluster, namespace);
  const content = (first: string, last: string) =>
    `${first}\n---\nspring.profiles: ${JSON.stringify(hostile('profile', 60))}\nk: 0\n${last}`;
  await configurations.publish(content('a: 1', ''));
  await user.open({ path: ORDERS_PATH });
  await button(page, 'Edit').click();
  await retype(user, 4, 'db.url: mine');
  await configurations.publish(content('a: 1', 'db:\n  url: theirs\n'));
  await button(page, 'Merge').click();
  await expect(page.getByText('After the merge, 1 key had another value than an author gave')).toBeVisible();
  await expect(changedKeys(page)).toHaveText([/#2\.db\.url.*(mine→theirs|theirs→mine)/]);
  await expectOnlyText(page, 'profile');
  await user.checkAccessibility();

  user.expectStatus(404);
  await page.route('**/configuration/merge?*', (route) => route.fulfill({ status: 404, json: { code: 'notFound' } }));
  await configurations.publish(content('a: 2', 'db:\n  url: theirs\n'));
  await button(page, 'Merge').click();
  await button(page, 'Review').click();
  await expect(dialog(page)).toContainText('by line, because the node has not merged its keys');
});

for (const hasNames of [true, false]) {
  test(`a dead service shows its own change first, ${hasNames ? 'with' : 'without'} names of applications @long`, async ({
    user,
    page,
    cluster,
    namespace,
    connect,
  }) => {
    const configurations = new Configurations(cluster, namespace);
    // Fetches count by address, so no other test may use these.
    const [ip, names] = [hasNames ? '127.0.0.181' : '127.0.0.182', ['cart', 'report', 'mail']];
    const clients = [];
    for (const [node, name] of names.entries()) {
      await configurations.publish('port: 1', `${name}.yaml`);
      const client = await connect({ node, ip, application: hasNames ? name : undefined });
      await client.listen(`${name}.yaml`);
      await client.register(name, { ip, port: 80 + node });
      await configurations.publish('port: 2', `${name}.yaml`);
      await expect.poll(() => client.contents.get(`${name}.yaml`)).toBe('port: 2');
      clients.push(client);
    }
    clients[0]?.close();
    await user.open({ path: '/service?name=cart' });
    await expect(page.getByText(/(failed within|Only another application).* of \w+\.yaml/)).toHaveText([
      /^1 instance failed within .* of cart\.yaml/,
      hasNames ? /^Only another application at the same address \((mail|report)\)/ : /^Only another application/,
    ]);
    await expect(button(page, 'Undo')).toHaveCount(1);
    await page.screenshot({ path: test.info().outputPath('neighbours.png') });
  });
}
