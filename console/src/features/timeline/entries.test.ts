import { expect, test } from 'vitest';
import type { Schema } from '@/api/client';
import { entriesOf } from './entries';

const at = (second: number) => new Date(second * 1000).toISOString();

function down(second: number, name = 'orders'): Schema['Event'] {
  const subject = {
    type: 'instance' as const,
    namespace: 'n',
    group: 'g',
    name,
    ip: `10.0.0.${second}`,
    port: 80,
    cluster: 'c',
  };
  return { id: `e${second}`, time: at(second), kind: 'down', cause: 'nodeLost', subject, node: null, repetitions: 1 };
}

const EVENTS = [down(63, 'carts'), down(62), down(61), down(60), down(10)];

test('a burst is folded, but not with another service or across a pause', () => {
  expect(entriesOf(EVENTS, [], new Set()).map((entry) => entry.key)).toEqual(['e63', 'burst e60', 'e10']);
});

test('an opened burst shows its events, and a gap stands at its end', () => {
  const gap = { from: at(20), to: at(30), reason: 'nodeDown' as const };
  const entries = entriesOf(EVENTS, [gap, gap], new Set(['burst e60']));
  expect(entries.map((entry) => entry.key)).toEqual(['e63', 'burst e60', 'e62', 'e61', 'e60', `gap ${at(20)}`, 'e10']);
});

test('the change that an override causes is not told twice, but a change by the client is', () => {
  const override = { ...down(5), id: 'override', kind: 'override' as const, cause: 'operator' as const };
  const changes = (['operator', 'registered'] as const).map((cause) => ({
    ...down(5),
    id: cause,
    kind: 'changed' as const,
    cause,
  }));
  expect(entriesOf([...changes, override], [], new Set()).map((entry) => entry.key)).toEqual([
    'registered',
    'override',
  ]);
});

test('a flapping instance is one row, with what it does to its service, and other events stay', () => {
  const subject = { type: 'service' as const, namespace: 'n', group: 'g', name: 'orders' };
  const flaps = Array.from({ length: 18 }, (_, step): Schema['Event'][] => {
    const [time, isUp] = [at(1_000 - 20 * step), step % 2 === 0];
    return [
      { ...down(7), id: `s${step}`, time, subject, kind: isUp ? 'serviceRecovered' : 'serviceEmpty' },
      { ...down(7), id: `i${step}`, time, kind: isUp ? 'up' : 'down' },
    ];
  }).flat();
  const events = flaps.toSpliced(10, 0, { ...down(8), time: at(910) });
  expect(entriesOf(events, [], new Set())).toMatchObject([
    { fold: { of: 'flaps', count: 9, seconds: 340 } },
    { key: 'e8' },
  ]);
});

test('an address that leaves many services is one row, and two restarts are no flapping', () => {
  const restart = (second: number) =>
    (['up', 'down'] as const).flatMap((kind, step) =>
      ['a', 'b', 'c'].map((name) => ({
        ...down(7, name),
        id: `${second} ${kind} ${name}`,
        time: at(second - step),
        kind,
      })),
    );
  const entries = entriesOf([...restart(200), ...restart(100)], [], new Set());
  expect(entries).toMatchObject(Array(4).fill({ fold: { of: 'services', count: 3 } }));
});

test('a burst that reaches the end of what is loaded may have more events', () => {
  const isPartial = (loadedSince?: string) =>
    entriesOf(EVENTS, [], new Set(), loadedSince).some((entry) => entry.type === 'burst' && entry.fold.isPartial);
  expect([undefined, at(10), at(60)].map(isPartial)).toEqual([false, false, true]);
});

test('an act of a rollout is one row, with the note of its author and without the sentence of the node', () => {
  const subject = { type: 'configuration' as const, namespace: 'n', group: 'g', name: 'c' };
  const gray = { ...down(1), kind: 'configuration' as const, subject: { ...subject, gray: 'beta' } };
  const events: Schema['Event'][] = [
    { ...down(9), id: 'stop', kind: 'rolloutStopped', subject, reason: 'withdrawn', after: { state: 'withdrawn' } },
    { ...gray, id: 'removal', time: at(9), reason: 'withdrawn' },
    { ...down(5), id: 'start', kind: 'rolloutAdvanced', subject, reason: 'running', after: { state: 'running' } },
    { ...gray, id: 'release', time: at(5), reason: 'faster', after: { version: '3' } },
    { ...gray, id: 'manual', after: { version: '2' } },
  ];
  expect(entriesOf(events, [], new Set()).map((entry) => 'event' in entry && [entry.key, entry.event.reason])).toEqual([
    ['stop', undefined],
    ['start', 'faster'],
    ['manual', undefined],
  ]);
});
