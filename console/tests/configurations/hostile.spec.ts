// Markup, formulas, bidi marks and long texts stay text on the pages of configurations and of the administration.
import { expect, test } from '../harness/fixtures';
import { expectOnlyText, HOSTILE, hostile, SHOWN } from '../hostile';
import { button, Configurations, dialog, downloaded, retype, tab } from './support';

test('texts of authors and clients stay text on each page of a configuration', async ({
  user,
  page,
  cluster,
  namespace,
  connect,
}) => {
  const name = `${'W'.repeat(250)}.yaml`;
  const here = new Configurations(cluster, namespace);
  const there = new Configurations(cluster, `${namespace}-b`);
  const yaml = (label: string) =>
    `port: 1\n? ${JSON.stringify(hostile('key', 200))}\n: 1\nvalue: |-\n  ${hostile(label, 3_000)}\n`;
  await cluster.api('POST', 'namespace', {
    query: { namespace },
    body: { name: `=1+1<img/src=x>\u202e`.padEnd(200, 'W') },
  });
  await here.publish(yaml('first'), name);
  const attributes = {
    description: hostile('description', 128),
    application: hostile('application', 128),
    tags: [hostile('tag', 64)],
  };
  await here.publish(yaml('content'), name, { ...attributes, note: hostile('note', 1_000) });
  await there.publish(`value: |-\n  ${hostile('other', 3_000)}\n`, name);
  const gray = { content: yaml('gray'), baseVersion: '0', ips: ['127.0.0.99'], note: hostile('reason', 1_000) };
  await cluster.api('PUT', 'configuration/gray', { query: { namespace, name }, body: gray });
  await (await connect({ application: hostile('client', 250), sdk: hostile('sdk', 250) })).listen(name);

  const pages = {
    '/configurations': ['description'],
    [`/configurations?scope=namespace&text=${encodeURIComponent(HOSTILE)}`]: ['content', 'gray'],
    [`/compare?otherNamespace=${there.namespace}`]: ['content', 'other'],
    [`/configuration?name=${name}&tab=versions`]: ['note', 'first', 'content'],
    [`/configuration?name=${name}&tab=listeners`]: ['client', 'sdk'],
    [`/configuration?name=${name}&tab=gray`]: ['reason', 'gray'],
    [`/configuration?name=${name}`]: ['description', 'application', 'tag', 'content'],
  };
  const url = await cluster.consoleUrl();
  for (const [path, labels] of Object.entries(pages)) {
    await user.open({ url, path });
    await expectOnlyText(page, ...labels);
  }

  await user.click(button(page, 'Edit'));
  await retype(user, 1, `# ${hostile('mine', 200)}`);
  await user.type(hostile('new', 100), page.getByLabel('Description'));
  await user.click(button(page, 'Review'));
  await expectOnlyText(page, 'mine', 'new');
  await here.publish(
    yaml('content').replace('port: 1', () => `# ${hostile('theirs', 3_000)}`),
    name,
  );
  await user.click(button(dialog(page), 'Merge'));
  await expectOnlyText(page, 'mine', 'theirs');
});

test('names of accounts stay text in the administration, and in the CSV of the audit log', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const mark = namespace.slice(5, 9);
  const [name, role, token] = [`${HOSTILE}u${mark}`, `${HOSTILE}r${mark}`, `${HOSTILE}t${mark}`];
  await cluster.api('POST', 'namespace', { query: { namespace }, body: { description: hostile('description', 256) } });
  await cluster.api('POST', 'permission', {
    query: { role, resource: `${namespace}:*:config/${hostile('resource', 150)}*`, action: 'r' },
  });
  await cluster.api('POST', 'user', { query: { name }, body: { roles: [role, 'ROLE_VIEWER'] } });
  await cluster.api('POST', 'token', { query: { name: token }, body: { roles: [role] } });

  await user.open({ path: '/administration' });
  await user.type(namespace, page.getByRole('searchbox'));
  await expectOnlyText(page, 'description');
  for (const [title, labels] of Object.entries({
    Users: ['u', 'r'],
    Tokens: ['t', 'r'],
    Roles: ['r', 'resource', 'u'],
  })) {
    await user.click(tab(page, title));
    await expectOnlyText(page, ...labels);
  }
  await user.click(page.getByRole('link', { name: `${SHOWN}r` }));
  await expectOnlyText(page, 'resource', 't');
  await user.press('Escape');
  await user.click(tab(page, 'Users'));
  await user.click(button(page, 'Create user'));
  await expect(dialog(page)).toContainText(`${SHOWN}resource`);
  await expectOnlyText(page);
  await user.press('Escape');
  await user.open({ path: '/administration?tab=who-can&action=r&name=any' });
  await expectOnlyText(page, 'u');

  await user.open({ path: `/administration?tab=audit&text=u${mark}` });
  await expectOnlyText(page, 'u');
  const csv = String(await downloaded(page, () => user.click(button(page, 'CSV'))));
  expect(csv).toContain('onerror');
  expect(csv).not.toMatch(/(^|\n|",)"[=+\-@]/);
  await user.click(page.getByRole('row').filter({ hasText: 'POST /rollcall/v1/user' }).getByRole('link'));
  await expect(dialog(page)).toContainText(`${SHOWN}u`);
  await expectOnlyText(page);
});
