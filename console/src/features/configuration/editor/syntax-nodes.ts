// Keys and items in the syntax trees that the editor makes of YAML and JSON, and the key of a line of properties.
import type { syntaxTree } from '@codemirror/language';

export type SyntaxNode = ReturnType<typeof syntaxTree>['topNode'];
export type Slice = (from: number, to: number) => string;

const JSON_VALUES = ['Object', 'Array', 'String', 'Number', 'True', 'False', 'Null'];

export function isItem({ name, parent }: SyntaxNode): boolean {
  return name === 'Item' || (JSON_VALUES.includes(name) && parent?.name === 'Array');
}

/** The key of a pair, as a node of the cluster writes it in a path. */
export function keyOf(node: SyntaxNode, slice: Slice): string | undefined {
  const key = node.name === 'Pair' ? node.getChild('Key') : node.name === 'Property' && node.firstChild;
  if (!key) return undefined;
  const written = slice(key.from, key.to).trim();
  const bare = written.replace(/^(["'])(.*)\1$/, '$2');
  return node.name === 'Property' && /[.["]/.test(bare) ? written : bare;
}

/** None for a comment or a blank line. */
export function propertyKey(line: string): string | undefined {
  return /^\s*(?![#!])((?:\\.|[^\\\s=:])+)/.exec(line)?.[1]?.replace(/\\([^u])/g, '$1');
}

/** Whether the next line of properties belongs to this one. */
export function isContinued(line: string): boolean {
  let end = line.length;
  while (line[end - 1] === '\\') end--;
  return (line.length - end) % 2 === 1;
}
