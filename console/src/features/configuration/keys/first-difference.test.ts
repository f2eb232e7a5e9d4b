import { expect, test } from 'vitest';
import { fromFirstDifference } from './first-difference';

test('two long values begin at the same place, shortly before their difference', () => {
  const start = '10.0.0.1,'.repeat(60);
  expect(fromFirstDifference(`${start}new`, start)).toBe(`…${start.slice(-20)}new`);
  expect(fromFirstDifference(start, `${start}new`)).toBe(`…${start.slice(-20)}`);
  expect([fromFirstDifference('ab', 'ac'), fromFirstDifference(start, null)]).toEqual(['ab', start]);
});
