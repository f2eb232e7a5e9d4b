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
  ip: '10.0.0.1',
  port: 80,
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

test('the change that an instance has fetched itself comes before later ones of its neighbours', () => {
  const instance = { ...crashed, fetched: [{ ...fetch('8', 14), name: 'mail' }, fetch('7', 10)] };
  const service = { namespace: 'n', group: 'g', name: 'cart' };
  const ofMail = { service, ip: crashed.ip, port: 80, version: '8', application: 'mail' };
  const found = suspectsOf([instance], true, DAY_MS, [ofMail]);
  expect(found.map(({ change, others }) => [change.version, others])).toEqual([
    ['7', undefined],
    ['8', { application: 'mail' }],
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
