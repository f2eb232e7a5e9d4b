import { expect, test } from 'vitest';
import { plainText } from './bytes';
import { conflictsOf, merge, type Resolution, resolve } from './merge';
import { RandomText } from './random-text';

function merged(base: string, mine: string, theirs: string, choice?: Resolution): string {
  const parts = merge(base, mine, theirs);
  expect(conflictsOf(parts).length > 0).toBe(choice !== undefined);
  return resolve(parts, theirs, () => choice ?? 'mine');
}

test('changes of different lines both stay, also of neighbours', () => {
  expect(merged('a\nb\nc\n', 'A\nb\nc\n', 'a\nB\nc\nd\n')).toBe('A\nB\nc\nd\n');
});

test('the same change by both is made once', () => {
  expect(merged('a\nb\n', 'a\nB\n', 'a\nB\n')).toBe('a\nB\n');
});

test('different changes of one line are a conflict with its line in their content', () => {
  const [base, mine, theirs] = ['a\nb\nc', 'a\nmine\nc', 'top\na\ntheirs\nc'];
  expect(conflictsOf(merge(base, mine, theirs))).toEqual([
    { line: 3, base: ['b'], mine: ['mine'], theirs: ['theirs'] },
  ]);
  expect(merged(base, mine, theirs, 'mine')).toBe('top\na\nmine\nc');
  expect(merged(base, mine, theirs, 'theirs')).toBe(theirs);
  expect(merged(base, mine, theirs, 'both')).toBe('top\na\ntheirs\nmine\nc');
});

test('a change of a line that the other has removed is a conflict', () => {
  expect(merged('a\nb\nc', 'a\nB\nc', 'a\nc', 'mine')).toBe('a\nB\nc');
});

test('two insertions at one place are a conflict', () => {
  expect(merged('a\n', 'a\nmine\n', 'a\ntheirs\n', 'both')).toBe('a\ntheirs\nmine\n');
});

test('the result has the line ends that the other author has published', () => {
  expect(merged('a\nb\n', 'a\nB\n', '\uFEFFa\r\nb\r\n')).toBe('\uFEFFa\r\nB\r\n');
});

test('a side without changes gives the other side', () => {
  const random = new RandomText(2);
  for (let round = 0; round < 500; round++) {
    const [base, other] = [random.content(), random.content()];
    expect(merged(base, base, other)).toBe(other);
    expect(plainText(merged(base, other, base))).toBe(plainText(other));
  }
});

test('edits all over a long content merge', () => {
  const content = (value: (line: number) => string): string =>
    Array.from({ length: 20_000 }, (_, line) => `key${line}=${value(line)}`).join('\n');
  const mine = (line: number): string => (line % 10 === 0 ? 'mine' : '');
  const theirs = (line: number): string => (line % 10 === 5 ? 'theirs' : '');
  const base = content(() => '');
  expect(merged(base, content(mine), content(theirs))).toBe(content((line) => mine(line) + theirs(line)));
});
