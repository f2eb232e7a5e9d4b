import { expect, test } from 'vitest';
import { suspectsOf } from './suspects';

const at = (seconds: number) => new Date(seconds * 1_000).toISOString();
const fetch = (version: string, seconds: number) => ({
  namespace: 'n',
  group: 'g',
  name: 'a',
  gray: false,
  version,
  time: at(seconds),
});
const crashed = {
  state: 'gone' as const,
  cause: 'connectionClosed' as const,
  since: at(15),
  fetched: [fetch('7', 10), fetch('6', 1)],
};
const DAY_MS = 86_400_000;

test('a dead service names the last version that its instances had, however long ago', () => {
  expect(suspectsOf([crashed, { ...crashed, since: at(12) }], true, DAY_MS)).toEqual([
    { change: fetch('7', 10), instances: 2, seconds: 5 },
  ]);
});

test('a restart, a recovery and an earlier incident accuse no change', () => {
  expect(suspectsOf([crashed], false, 20_000)).toHaveLength(1);
  expect(
    suspectsOf(
      [
        { ...crashed, cause: 'deregistered' },
        { ...crashed, state: 'up' },
      ],
      false,
      20_000,
    ),
  ).toEqual([]);
  expect(suspectsOf([crashed], false, DAY_MS)).toEqual([]);
  expect(suspectsOf([crashed, { ...crashed, since: at(9_000), fetched: [] }], true, DAY_MS)).toEqual([]);
});
