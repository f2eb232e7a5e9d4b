import { expect, test } from 'vitest';
import { applyPatch, type Splice } from '../text/patch';
import { RandomText } from '../text/random-text';
import { changesOf } from './changes';

function splices(before: string, after: string): Splice[] {
  return changesOf(before, after).map(({ fromA, toA, fromB, toB }) => [fromA, toA, after.slice(fromB, toB)]);
}

test('a changed digit marks its whole number', () => {
  expect(splices('a: 1\nport: 8080\n', 'a: 1\nport: 8090\n')).toEqual([[11, 15, '8090']]);
});

test('the marks hide no difference', () => {
  const random = new RandomText(4);
  for (let round = 0; round < 1000; round++) {
    const [before, after] = [random.content(), random.content()];
    expect(applyPatch(before, splices(before, after))).toBe(after);
  }
});
