// Each way to write a configuration: during a rollout, and under a rule.
import type { Schema } from '../../src/api/client';
import type { Cluster } from '../harness/cluster';
import { expect, test } from '../harness/fixtures';
import { rowsOf, sideLink } from '../harness/locators';
import type { User, Visit } from '../harness/user';
import {
  button,
  CHANGED,
  Configurations,
  changedKeys,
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
import { zipOf } from './zip';

const ROLLED = YAML.replace('ttl: 60', 'ttl: 5');

interface Way {
  path: string;
  /** Opens its dialog. */
  begin: (user: User) => Promise<void>;
  confirm: string | RegExp;
  removes?: boolean;
}

async function choose({ page }: User, action: string): Promise<void> {
  await button(page, 'More actions').click();
  await page.getByRole('menuitem', { name: action }).click();
}

const overwrite = ({ page }: User) => dialog(page).getByRole('radio', { name: 'Overwrite' }).click();

/** Each leads from `YAML` to `CHANGED`, or removes. */
const WAYS: Record<string, Way> = {
  'an edit': {
    path: ORDERS_PATH,
    async begin(user) {
      await button(user.page, /^(Edit|Propose a change)$/)
        .and(user.page.locator(':not([aria-disabled])'))
        .click();
      await retype(user, 2, '  port: 9090');
      await button(user.page, 'Review').click();
    },
    confirm: 'Publish',
  },
  'a rollback': {
    path: `${ORDERS_PATH}&tab=versions`,
    async begin({ page }) {
      await rowsOf(page, 'Versions').nth(2).getByRole('link').click();
      await button(page, 'Roll back').click();
    },
    confirm: 'Roll back',
  },
  'a take-over': {
    path: `/compare?name=${ORDERS}&otherName=source.yaml`,
    async begin({ page }) {
      await button(page, `Take over into ${ORDERS}`).click();
      await rowsOf(page, 'Changes to take over').getByRole('checkbox').check();
    },
    confirm: 'Publish',
  },
  'a clone': {
    path: '/configuration?name=source.yaml',
    async begin(user) {
      await choose(user, 'Clone');
      await dialog(user.page).getByLabel('Data ID').fill(ORDERS);
      await overwrite(user);
    },
    confirm: /^Clone 1/,
  },
  'an import': {
    path: '/configurations',
    async begin(user) {
      await button(user.page, 'Import').click();
      const buffer = zipOf({ [`DEFAULT_GROUP/${ORDERS}`]: CHANGED });
      await user.page.locator('input[type=file]').setInputFiles({ name: 'a.zip', mimeType: 'application/zip', buffer });
      await overwrite(user);
    },
    confirm: /^Import 1/,
  },
  'a removal': { path: ORDERS_PATH, begin: (user) => choose(user, 'Remove'), confirm: 'Remove', removes: true },
};

async function prepare(cluster: Cluster, namespace: string) {
  const configurations = new Configurations(cluster, namespace);
  for (const content of [CHANGED, 'a: 1', YAML]) await configurations.publish(content);
  await configurations.publish(CHANGED, 'source.yaml');
  const [query, baseVersion] = [{ namespace, name: ORDERS }, (await configurations.read()).version];
  return {
    query,
    baseVersion,
    content: async () => (await configurations.read().catch(() => undefined))?.content,
    addRule: (body: object = { review: true }) =>
      cluster.api('PUT', 'rule', { query: { pattern: `${namespace}:*:config/*` }, body }),
    rollOut: () =>
      cluster.api<Schema['Rollout']>('POST', 'rollout', {
        query,
        body: { content: ROLLED, baseVersion, plan: { steps: ['1'], wait: '10m' } },
      }),
    /** Rejects the only open proposal, and returns it. */
    async takeProposal() {
      const { items } = await cluster.api<{ items: Schema['Proposal'][] }>('GET', 'proposals', {
        query: { namespace },
      });
      expect(items).toHaveLength(1);
      const own = { namespace, name: items[0]?.name ?? '', id: items[0]?.id ?? '' };
      const found = await cluster.api<Schema['ProposalWithContent']>('GET', 'proposal', { query: own });
      await cluster.api('POST', 'proposal/reject', { query: own, body: {} });
      return found;
    },
  };
}

async function reopen(user: User, visit: Visit): Promise<void> {
  await user.page.goto('about:blank');
  await user.open(visit);
}

async function propose({ page }: User): Promise<void> {
  await button(dialog(page), /^Propose/).click();
  await expect(page.getByText('The proposal waits for another user')).toBeVisible();
}

async function override({ page }: User, confirm: string | RegExp): Promise<void> {
  await dialog(page).getByLabel('Override in an emergency').check();
  await expect(dialog(page).locator('[type=submit]')).toBeDisabled();
  await dialog(page).getByLabel('Reason for the override').fill('outage');
  await button(dialog(page), confirm).click();
}

for (const [title, { path, begin, confirm, removes }] of Object.entries(WAYS)) {
  test(`${title} names the rollout that it ends, and counts its listeners @long`, async ({
    user,
    page,
    cluster,
    namespace,
    connect,
  }) => {
    const { query, rollOut, content } = await prepare(cluster, namespace);
    const clients = await listenAt(connect);
    const { id } = await rollOut();
    const having = (text: string) => clients.filter(({ contents }) => contents.get(ORDERS) === text).length;
    await expect.poll(() => having(ROLLED)).toBe(1);
    if (removes) user.expectStatus(404);
    await user.open({ path });
    await begin(user);
    await expect(dialog(page)).toContainText(`This ends rollout ${id} of ${ORDERS} (nacos, step 1 of 2)`);
    await expect(dialog(page)).toContainText('1 listener has it now');
    await expect(dialog(page)).toContainText('Reaches 3 listeners');
    await user.checkAccessibility();
    await button(dialog(page), confirm).click();
    await expect.poll(content).toBe(removes ? undefined : CHANGED);
    await expect.poll(() => having(CHANGED)).toBe(removes ? 0 : 3);
    await cluster.api('DELETE', 'rollout', { query });
  });

  test(`under a rule a reader proposes ${title}, and an administrator overrides @long`, async ({
    user,
    page,
    cluster,
    namespace,
  }) => {
    const { addRule, takeProposal, content } = await prepare(cluster, namespace);
    await addRule();
    user.expectStatus(404);
    await user.open({ path, token: await newReader(cluster, namespace) });
    await begin(user);
    await propose(user);
    expect(await takeProposal()).toMatchObject({ name: ORDERS, content: removes ? null : CHANGED });
    expect(await content()).toBe(YAML);

    await reopen(user, { path });
    await begin(user);
    await expect(button(dialog(page), /^Propose/)).toBeEnabled();
    await user.checkAccessibility();
    await override(user, confirm);
    await expect.poll(content).toBe(removes ? undefined : CHANGED);
  });
}

test('an approval says what a rollout loses, and the overview keeps that @long', async ({
  user,
  page,
  cluster,
  namespace,
  connect,
}) => {
  const { query, rollOut, addRule } = await prepare(cluster, namespace);
  await listenAt(connect);
  const { id } = await rollOut();
  await addRule();
  await user.open({ path: ORDERS_PATH, token: await newReader(cluster, namespace) });
  await reviewChange(user, 'Propose a change');
  await expect(dialog(page)).toContainText(`An approval during rollout ${id}`);
  await propose(user);
  await reopen(user, { path: `${ORDERS_PATH}&tab=proposals` });
  await expect(changedKeys(page)).toHaveText(['server.port8080→9090']);
  await user.checkAccessibility();
  await button(page, 'Approve').click();
  for (const text of [`This ends rollout ${id}`, 'cache.ttl: 5 → 60', 'Reaches 3 listeners'])
    await expect(dialog(page)).toContainText(text);
  await button(dialog(page), 'Approve and publish').click();
  await expect(dialog(page)).toBeHidden();
  await sideLink(page, 'Overview').click();
  await expect(page.getByRole('region', { name: 'Rollouts' })).toContainText('Superseded');
  await expect(page.getByText('Nothing needs attention')).toBeHidden();
  await user.checkAccessibility();
  await cluster.api('DELETE', 'rollout', { query });
});

test('a rollout blocks a gray release, and an override promotes each @long', async ({
  user,
  page,
  cluster,
  namespace,
  connect,
}) => {
  const { query, rollOut, addRule, content } = await prepare(cluster, namespace);
  await listenAt(connect);
  const { id } = await rollOut();
  await user.open({ path: ORDERS_PATH });
  await reviewChange(user);
  await dialog(page).getByRole('radio', { name: 'A tag' }).click();
  await dialog(page).getByRole('textbox', { name: 'Tag' }).fill('canary');
  await expect(dialog(page)).toContainText(`This cannot start before rollout ${id}`);
  await button(dialog(page), 'Back to the editor').click();

  await addRule({ review: true, rollout: { steps: ['1'] }, enforcePlan: true });
  await tab(page, 'Rollout').click();
  await button(page, 'Promote').click();
  await override(user, 'Promote');
  await expect.poll(content).toBe(ROLLED);
  await expect(dialog(page)).toBeHidden();

  await button(page, 'Merge').click();
  await button(page, 'Review').click();
  await override(user, 'Publish gray release');
  await expect(dialog(page)).toBeHidden();
  await button(page, 'Promote').click();
  await override(user, 'Promote');
  await expect.poll(content).toBe(ROLLED.replace('8080', '9090'));
  await cluster.api('DELETE', 'rollout', { query });
});

test('a reader proposes a new configuration, and the return of a removed one @long', async ({
  user,
  page,
  cluster,
  namespace,
}) => {
  const { query, baseVersion, addRule, takeProposal } = await prepare(cluster, namespace);
  await cluster.api('DELETE', 'configuration', { query: { ...query, baseVersion } });
  await addRule();
  user.expectStatus(404);
  await user.open({ path: '/configurations?view=removed', token: await newReader(cluster, namespace) });
  await button(page, 'Restore').click();
  await propose(user);
  expect(await takeProposal()).toMatchObject({ name: ORDERS, content: YAML });

  await page.reload();
  await button(page, 'Create configuration').click();
  await dialog(page).getByLabel('Data ID').fill('new.yaml');
  await page.keyboard.press('Enter');
  await retype(user, 1, 'a: 1');
  await button(page, 'Review').click();
  await propose(user);
  expect(await takeProposal()).toMatchObject({ name: 'new.yaml', content: 'a: 1' });
});
