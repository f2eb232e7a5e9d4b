import { expect, test } from 'vitest';
import { effectiveTypes, namedTypes, TYPES } from './event-types';

test('all types are named by those that each version knows', () => {
  expect(namedTypes(TYPES)).toHaveLength(7);
  expect(effectiveTypes(namedTypes(TYPES))).toEqual(TYPES);
});

test.each(TYPES)('a filter without %s comes back as it was chosen', (left) => {
  const chosen = TYPES.filter((type) => type !== left);
  expect(effectiveTypes(namedTypes(chosen))).toEqual(chosen);
});
