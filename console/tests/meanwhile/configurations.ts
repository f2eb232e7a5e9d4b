// The dialogs that write configurations.
import { expect } from '@playwright/test';
import { CHANGED, Configurations, editor, ORDERS, ORDERS_PATH, YAML } from '../configurations/support';
import { zipOf } from '../configurations/zip';
import { rowsOf } from '../harness/locators';
import { type DialogCases, ifMissing } from './stage';

export const configurationDialogs: DialogCases = (s) => {
  const all = new Configurations(s.cluster, s.namespace);
  const read = (name: string) => () => all.read(name).catch(ifMissing);
  const more = async (entry: string) => {
    await s.press('More actions');
    await s.page.getByRole('menuitem', { name: entry }).click();
  };
  const previewed = (counts: string) => expect(s.dialog.locator('.transfer-counts')).toHaveText(counts);
  return {
    Import: {
      prepare: () => all.publish('old', 'a'),
      path: '/configurations',
      async open() {
        await s.press('Import');
        const buffer = zipOf({ 'DEFAULT_GROUP/a': 'mine', 'DEFAULT_GROUP/b': 'mine' });
        await s.page.locator('input[type=file]').setInputFiles({ name: 'a.zip', mimeType: 'application/zip', buffer });
        await s.dialog.getByRole('radio', { name: 'Overwrite' }).check();
        await previewed('Overwrite 1Create 1');
      },
      behind: () => all.publish('theirs', 'b'),
      confirm: /^Import 2/,
      shows: 'Overwrite 2',
      read: read('b'),
      result: { content: 'mine' },
    },
    Clone: {
      path: '/configuration?name=a',
      async open() {
        await more('Clone');
        await s.fill('Data ID', 'c');
        await s.dialog.getByRole('radio', { name: 'Overwrite' }).check();
        await previewed('Create 1');
        await expect(s.dialog.locator('[aria-busy=false]')).toBeVisible();
      },
      behind: () => all.publish('theirs', 'c'),
      confirm: /^Clone 1/,
      shows: 'Overwrite 1',
      read: read('c'),
      result: { content: 'mine' },
    },
    'Remove a configuration': {
      path: '/configuration?name=c',
      open: () => more('Remove'),
      behind: () => all.publish('needed', 'c'),
      confirm: 'Remove',
      shows: /Version \d+ → Version \d+/,
      read: read('c'),
      result: null,
    },
  };
};

export const reviewDialogs: DialogCases = (s) => {
  const all = new Configurations(s.cluster, s.namespace);
  const name = ORDERS;
  const theirs = YAML.replace('ttl: 60', 'ttl: 5');
  const both = CHANGED.replace('ttl: 60', 'ttl: 5');
  const review = {
    behind: () => all.publish(theirs),
    offers: 'Review again',
    shows: 'out of date',
    read: () => all.read(),
  };
  const startGray = async () => {
    await all.publish(YAML);
    await s.api('PUT configuration/gray', { name }, { content: CHANGED, ips: ['127.0.0.9'], baseVersion: '0' });
  };
  const rollOut = async (content: string) => {
    const body = { content, baseVersion: (await all.read()).version, plan: { steps: ['1'], wait: '10m' } };
    return (await s.api<{ id: string }>('POST rollout', { name }, body)).id;
  };
  let rollout = '';
  return {
    Publish: {
      ...review,
      prepare: () => all.publish(YAML),
      path: ORDERS_PATH,
      async open() {
        await s.press('Edit');
        await expect(editor(s.page)).toHaveAttribute('contenteditable', 'true');
        await editor(s.page).press('Control+a');
        await s.page.keyboard.insertText(CHANGED);
        await s.press('Review');
      },
      offers: 'Merge',
      shows: 'has published version',
      confirm: 'Publish',
      result: { content: both },
    },
    'Roll back': {
      ...review,
      path: `${ORDERS_PATH}&tab=versions`,
      async open() {
        await rowsOf(s.page, 'Versions').nth(2).getByRole('link').click();
        await s.press('Roll back');
      },
      confirm: 'Roll back',
      result: { content: YAML },
    },
    'Take over': {
      ...review,
      prepare: () => all.publish(CHANGED, 'source.yaml'),
      path: `/compare?name=${name}&otherName=source.yaml`,
      async open() {
        await s.press(`Take over into ${name}`);
        await rowsOf(s.page, 'Changes to take over').getByRole('checkbox').check();
      },
      answer: () => rowsOf(s.page, 'Changes to take over').filter({ hasText: 'port' }).getByRole('checkbox').check(),
      confirm: 'Publish',
      result: { content: both },
    },
    'Withdraw a gray release': {
      ...review,
      prepare: startGray,
      path: `${ORDERS_PATH}&tab=gray`,
      open: () => s.press('Withdraw'),
      confirm: 'Withdraw',
      result: { content: theirs, gray: [] },
    },
    'Promote a gray release': {
      ...review,
      prepare: startGray,
      path: `${ORDERS_PATH}&tab=gray`,
      open: () => s.press('Promote'),
      confirm: 'Promote',
      result: { content: CHANGED, gray: [] },
    },
    'Promote a rollout': {
      async prepare() {
        rollout = await rollOut(both);
      },
      path: `${ORDERS_PATH}&tab=rollout`,
      open: () => s.press('Promote'),
      behind: () => s.api('PUT rollout', { name }, { id: rollout, action: 'pause' }),
      confirm: 'Promote',
      shows: 'Rolling out → Paused',
      read: review.read,
      result: { content: both },
    },
  };
};
