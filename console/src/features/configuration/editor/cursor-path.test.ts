import { json } from '@codemirror/lang-json';
import { yaml } from '@codemirror/lang-yaml';
import { ensureSyntaxTree } from '@codemirror/language';
import { EditorState } from '@codemirror/state';
import { expect, test } from 'vitest';
import { pathAtCursor } from './cursor-path';

test.each([
  ['yaml', 'a:\n^  b: 1\n', 'a.b'],
  ['yaml', 'a:\n  "b": 1 # c^\n  d: 2', 'a.b'],
  ['yaml', 'l:\n- x\n^- id: 1\n', 'l[1].id'],
  ['yaml', 'a: {b: 1, c: [1, 2^]}', 'a.c[1]'],
  ['yaml', 'a:\n  # c^\n  b: 1', ''],
  ['json', '{"a": [1, {\n  "b.c": 1,^\n"d": 2}]}', 'a[1]."b.c"'],
  ['properties', 'a.b = x\\\n  y=^1', 'a.b'],
] as const)('%s %j', (format, text, path) => {
  const extensions = { yaml: yaml(), json: json(), properties: [] }[format];
  const state = EditorState.create({ doc: text.replace('^', ''), extensions });
  ensureSyntaxTree(state, state.doc.length, 60_000);
  expect(pathAtCursor(state.update({ selection: { anchor: text.indexOf('^') } }).state, format)).toBe(path);
});
