import { expect, test } from 'vitest';
import { steadyRows } from './steady-rows';

const keyOf = (row: string) => row.charAt(0);

test('held rows keep their places and take new values', () => {
  expect(steadyRows(['b1', 'c1', 'e1'], ['a1', 'b2', 'd1', 'e1', 'f1'], keyOf)).toEqual({
    rows: ['b2', 'c1', 'e1', 'f1'],
    gone: new Set(['c']),
    withheld: 2,
  });
});

test('rows that are not held are the current ones', () => {
  expect(steadyRows(undefined, ['a1'], keyOf)).toEqual({ rows: ['a1'], gone: new Set(), withheld: 0 });
});
