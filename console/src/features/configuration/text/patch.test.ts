import { expect, test } from 'vitest';
import { applyPatch, patchOf, type Splice } from './patch';
import { RandomText } from './random-text';

test('a stored patch gives the edit back to the byte', () => {
  const random = new RandomText(3);
  for (let round = 0; round < 3000; round++) {
    const [original, edited] = [random.content(), random.content()];
    const stored: Splice[] = JSON.parse(JSON.stringify(patchOf(original, edited)));
    expect(applyPatch(original, stored)).toBe(edited);
  }
});

test('a patch has only what was typed, also within one long line', () => {
  const line = 'x'.repeat(100_000);
  expect(patchOf(`a\n${line}\nb\n${line}${line}`, `A\n${line}\nb\n${line}!${line}`)).toEqual([
    [0, 1, 'A'],
    [200_005, 200_005, '!'],
  ]);
});
