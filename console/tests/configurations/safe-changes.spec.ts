// Rules, proposals and rollouts.
import type { Schema } from '../../src/api/client';
import { expect, test } from '../harness/fixtures';
import { rowsOf, sideLink } from '../harness/locators';
import type { User } from '../harness/user';
import { expectOnlyText, hostile } from '../hostile';
import {
  addedLines,
  button,
  CHANGED,
  Configurations,
  dialog,
  listenAt,
  newReader,
  ORDERS,
  ORDERS_PATH,
  retype,
  reviewChange,
  tab,
  YAML,
} from './support';

async function confirm({ page }: User, action: string): Promise<void> {
  await button(page, action).click();
  await button(dialog(page), action).click();
  await expect(dialog(page)).toBeHidden();
}

test('task 18: a reader proposes, another user approves, and the rollout stops at a crash', async ({
  user,
  page,
  cluster,
  namespace,
  connect,
}) => {
  const configurations = new Configurations(cluster, namespace);
  await configurations.publish(YAML);
  const clients = await listenAt(connect);
  for (const [index, client] of clients.entries())
    await client.register('orders', { ip: `127.0.0.${11 + index}`, port: 80 });
  await cluster.api('PUT', 'rule', {
    query: { pattern: `${namespace}:*:config/*` },
    body: { review: true, rollout: { steps: ['1', '2'], wait: '10m' } },
  });

  await user.open({ token: await newReader(cluster, namespace), path: ORDERS_PATH });
  await reviewChange(user, 'Propose a change');
  await expect(dialog(page)).toContainText('3 listeners, 3 with a health signal · 1 → 2 → Everybody');
  await user.type(`New port in ${namespace}`, dialog(page).getByLabel('Note'));
  await user.click(button(dialog(page), 'Propose'));
  await expect(button(page, 'Approve')).toHaveAttribute('aria-disabled', 'true');
  user.expectClicks(3);

  await page.goto('about:blank');
  await user.open({ node: 1 });
  await user.click(page.getByRole('region', { name: 'Open proposals' }).getByRole('link', { name: namespace }));
  await expect(addedLines(page)).toHaveText(['  port: 9090']);
  await user.click(button(page, 'Approve'));
  await user.click(button(dialog(page), 'Approve and start rollout'));
  user.expectClicks(3);
  await expect(rowsOf(page, 'Chosen listeners')).toHaveText([/Healthy/]);
  await expect(page.locator('[aria-current=step]')).toContainText('minutes left');

  const first = clients.findIndex((client) => client.contents.get(ORDERS) === CHANGED);
  const ip = `127.0.0.${11 + first}`;
  clients.splice(first, 1)[0]?.close();
  await expect(page.getByRole('alert')).toContainText(new RegExp(`(connection was closed|listener ended.*): ${ip}`));
  await expect(page.getByRole('list', { name: 'Steps' }).getByRole('listitem')).toHaveText([
    /Withdrawn/,
    /Not reached/,
    /Not reached/,
  ]);
  expect(clients.map((client) => client.contents.get(ORDERS))).toEqual([YAML, YAML]);

  await page.getByRole('link', { name: ip }).click();
  await expect(page.getByText('Fetched shortly before its failure: orders.yaml').first()).toBeVisible();
  await sideLink(page, 'Overview').click();
  await expect(page.getByText('The rollout of orders.yaml stopped')).toBeVisible();
  await expect(page.getByText('Nothing needs attention')).toBeHidden();
  await page
    .getByRole('region', { name: 'Rollouts' })
    .getByRole('link', { name: 'Withdrawn · step 1 of 3' })
    .first()
    .click();
  await button(page, 'Revise').click();
  await expect(page.getByText('port: 9090')).toBeVisible();
  await tab(page, 'Rollout').click();
  await confirm(user, 'Dismiss');
  await expect(page.getByText('No rollout')).toBeVisible();
});

test('a person starts, pauses, resumes, aborts and promotes rollouts @long', async ({
  user,
  page,
  cluster,
  namespace,
  connect,
}) => {
  const configurations = new Configurations(cluster, namespace);
  await configurations.publish(YAML);
  const clients = await listenAt(connect);
  const changed = () => clients.filter((client) => client.contents.get(ORDERS) === CHANGED).length;
  const present = page.locator('[aria-current=step]');
  user.expectStatus(400);
  await user.open({ path: ORDERS_PATH });
  for (const [ending, reached] of [
    ['Abort', 0],
    ['Promote', 3],
  ] as const) {
    await reviewChange(user);
    await dialog(page).getByRole('radio', { name: 'In steps' }).click();
    await dialog(page).getByRole('textbox', { name: 'Steps' }).fill('2, 1');
    await expect(dialog(page).getByRole('alert')).toContainText('steps');
    await expect(button(dialog(page), 'Start rollout')).toBeDisabled();
    await dialog(page).getByRole('textbox', { name: 'Steps' }).fill('2');
    await expect(dialog(page)).toContainText('0 with a health signal · 1 → 2 → Everybody · waits for a person');
    await expect(rowsOf(page, 'Applications')).toHaveText([/orders.*1 → 2 → 3.*Still listens/]);
    await dialog(page).getByLabel('Go on by time').check();
    await dialog(page).getByLabel('Note').fill(hostile('note', 300));
    await user.checkAccessibility();
    await button(dialog(page), 'Start rollout').click();
    await expect.poll(changed).toBe(1);
    await confirm(user, 'Pause');
    await expect(present).toContainText('Paused');
    await confirm(user, 'Resume');
    await expect(present).toContainText('Rolling out');
    await expectOnlyText(page, 'note');
    await user.checkAccessibility();
    await button(page, 'Show changes').click();
    await expect(addedLines(dialog(page))).toHaveText(['  port: 9090']);
    await page.keyboard.press('Escape');
    await confirm(user, ending);
    await expect.poll(changed).toBe(reached);
  }
  await configurations.expectContent(CHANGED);
});

test('the revision of a rollout keeps its description and tags @long', async ({
  user,
  page,
  cluster,
  namespace,
  connect,
}) => {
  const baseVersion = await new Configurations(cluster, namespace).publish(YAML);
  await listenAt(connect);
  const body = { content: CHANGED, baseVersion, description: 'New port', tags: ['shop', 'eu'] };
  await cluster.api('POST', 'rollout', { query: { namespace, name: ORDERS }, body });
  await user.open({ path: `${ORDERS_PATH}&tab=rollout` });
  await confirm(user, 'Abort');
  await button(page, 'Revise').click();
  await expect(page.getByLabel('Description')).toHaveValue('New port');
  await expect(page.getByLabel('Tags')).toHaveValue('shop, eu');
});

test('a proposal that is overtaken during its approval is merged into a new one @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const configurations = new Configurations(cluster, namespace);
  const [query, token] = [{ namespace, name: ORDERS }, await newReader(cluster, namespace)];
  const open = async () => (await cluster.api<{ items: Schema['Proposal'][] }>('GET', 'proposals', { query })).items;
  const body = {
    content: CHANGED,
    baseVersion: await configurations.publish(YAML),
    note: hostile('note', 300),
    description: hostile('text', 100),
  };
  await cluster.api('POST', 'proposal', { query, token, body });
  await user.open();
  await expectOnlyText(page, 'note');
  await user.open({ path: `${ORDERS_PATH}&tab=proposals` });
  await expectOnlyText(page, 'note', 'text');
  await user.checkAccessibility();
  await button(page, 'Approve').click();
  const baseVersion = await configurations.publish(YAML.replace('60', '61'));
  await button(dialog(page), 'Merge').click();
  await expect(dialog(page)).toContainText(`merged with version ${baseVersion}`);
  await button(dialog(page), 'Propose').click();
  await expect.poll(open).toMatchObject([{ author: 'nacos', baseVersion, description: body.description }]);
  await expect(button(page, 'Approve')).toHaveAttribute('aria-disabled', 'true');
  await expect(addedLines(page)).toHaveText(['  port: 9090']);
  await confirm(user, 'Withdraw');

  await cluster.api('POST', 'proposal', { query, token, body: { remove: true, baseVersion } });
  await expect(page.getByText('This proposal removes the configuration.')).toBeVisible();
  await confirm(user, 'Reject');
  await expect.poll(open).toEqual([]);

  await cluster.api('POST', 'proposal', { query, token, body: { content: CHANGED, baseVersion } });
  await expect(addedLines(page)).toHaveCount(2);
  await button(page, 'Approve').click();
  await button(dialog(page), 'Approve and publish').click();
  await configurations.expectContent(CHANGED);
  await expect(page.getByText(`ann-${namespace}, approved by nacos`)).toBeVisible();
});

test('a rule names recent writers, holds for edits and removals, and lets an override and a rollback pass @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const configurations = new Configurations(cluster, namespace);
  const first = await configurations.publish(YAML);
  const [rules, pattern] = [`/administration?tab=rules&text=${namespace}`, `${namespace}:*:config/*`];
  await user.open({ path: rules });
  await button(page, 'Add rule').click();
  await expect(rowsOf(dialog(page), 'Writers of the last 7 days')).toHaveText([/nacos.*orders.yaml.*Affected/]);
  await dialog(page).getByLabel('goes out in steps').check();
  await dialog(page).getByRole('textbox', { name: 'Steps' }).fill('2, 30%');
  await dialog(page).getByLabel('Wait per step').fill('30');
  await expect(dialog(page)).toContainText('Enter a number with a unit');
  await dialog(page).getByLabel('Wait per step').fill('');
  await dialog(page).getByLabel('A less careful plan').check();
  await user.checkAccessibility();
  await button(dialog(page), 'Save').click();
  await expect(rowsOf(page, 'Rules')).toHaveText([/1Yes2 → 30% → Everybody · enforced/]);
  await button(page, `Edit ${pattern}`).click();
  await dialog(page).getByLabel('goes out in steps').uncheck();
  await button(dialog(page), 'Save').click();
  await expect(rowsOf(page, 'Rules')).toHaveText([/YesNo/]);

  await user.open({ path: ORDERS_PATH });
  await reviewChange(user);
  await expect(dialog(page).getByLabel('As a proposal')).toBeDisabled();
  await dialog(page).getByLabel('Override in an emergency').check();
  await expect(button(dialog(page), 'Publish')).toBeDisabled();
  await dialog(page).getByLabel('Reason for the override').fill('线上故障 100%');
  await button(dialog(page), 'Publish').click();
  await tab(page, 'Versions').click();
  await expect(rowsOf(page, 'Versions').first()).toContainText('线上故障 100%');
  await page.getByRole('link', { name: new RegExp(`Version ${first}$`) }).click();
  await confirm(user, 'Roll back');
  await configurations.expectContent(YAML);

  await button(page, 'More actions').click();
  await page.getByRole('menuitem', { name: 'Remove' }).click();
  await button(dialog(page), 'Propose').click();
  await tab(page, 'Proposals').click();
  await confirm(user, 'Withdraw');

  await user.open({ path: rules });
  await button(page, `Remove ${pattern}`).click();
  await button(dialog(page), 'Remove').click();
  await expect(dialog(page)).toBeHidden();
  await configurations.publish(CHANGED);
  await configurations.expectContent(CHANGED);
});

test('a rejected proposal keeps its remark, is revised, and the timeline says so @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const configurations = new Configurations(cluster, namespace);
  const query = { namespace, name: ORDERS };
  const token = await newReader(cluster, namespace);
  const body = { content: CHANGED, baseVersion: await configurations.publish(YAML) };
  const { id } = await cluster.api<Schema['Proposal']>('POST', 'proposal', { query, token, body });
  await cluster.api('POST', 'proposal/reject', { query: { ...query, id }, body: { remark: hostile('remark', 100) } });

  await user.open({ token, path: `${ORDERS_PATH}&tab=proposals` });
  await expect(page.getByRole('status').filter({ hasText: 'Rejected · nacos' })).toBeVisible();
  await expectOnlyText(page, 'remark');
  await expect(addedLines(page)).toHaveText(['  port: 9090']);
  await user.checkAccessibility();
  await button(page, 'Revise').click();
  await retype(user, 2, '  port: 9191');
  await button(page, 'Review').click();
  await button(dialog(page), 'Propose').click();
  await expect(button(page, 'Withdraw')).toBeVisible();
  await expect(addedLines(page)).toHaveText(['  port: 9191']);

  await sideLink(page, 'Timeline').click();
  await expect(page.getByText('A proposal for orders.yaml was rejected')).toBeVisible();
  await expect(page.getByText('rejected:')).toBeHidden();
});
