import { expect, test } from 'vitest';
import { formOf, plainText, withBytesOf } from './bytes';
import { RandomText } from './random-text';

function edited(original: string, from: string, to: string): string {
  return withBytesOf(original, plainText(original).replace(from, to));
}

test('a new line in a content with CRLF has CRLF, and the byte order mark stays', () => {
  expect(edited('\uFEFFa: 1\r\nb: 2\r\n', 'a: 1', 'a: 1\nc: 3')).toBe('\uFEFFa: 1\r\nc: 3\r\nb: 2\r\n');
});

test('with mixed line ends each line keeps its own, also a changed one', () => {
  expect(edited('a\r\nb\nc\rd\r\ne', 'b', 'B')).toBe('a\r\nB\nc\rd\r\ne');
  expect(edited('a\r\nb\nc\rd\r\ne', 'b\n', '')).toBe('a\r\nc\rd\r\ne');
  expect(edited('a\r\nb\nc\rd\r\ne', 'b\n', 'b\nnew\n')).toBe('a\r\nb\nnew\nc\rd\r\ne');
});

test('lines between two distant edits keep their ends', () => {
  expect(withBytesOf('a\nb\r\nc\nd\r\ne\n', 'top\na\nb\nc\nd\nE\n')).toBe('top\na\nb\r\nc\nd\r\nE\n');
});

test('the form names line ends and byte order mark', () => {
  expect(formOf('a')).toEqual({ lineEnds: 'LF', hasBom: false });
  expect(formOf('\uFEFFa\r\nb\r\n')).toEqual({ lineEnds: 'CRLF', hasBom: true });
  expect(formOf('a\rb').lineEnds).toBe('CR');
  expect(formOf('a\r\nb\n').lineEnds).toBe('mixed');
});

test('any content comes back untouched, and any edit reads as it was typed', () => {
  const random = new RandomText(1);
  for (let round = 0; round < 3000; round++) {
    const original = random.content();
    const typed = plainText(random.content());
    expect(withBytesOf(original, plainText(original))).toBe(original);
    expect(plainText(withBytesOf(original, typed))).toBe(typed);
  }
});
