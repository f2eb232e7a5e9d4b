// The key path at the cursor, as the nodes write it.
import { syntaxTree } from '@codemirror/language';
import type { EditorState } from '@codemirror/state';
import type { Format } from '../data';
import { isContinued, isItem, keyOf, propertyKey, type SyntaxNode } from './syntax-nodes';

/** Empty where there is no key. */
export function pathAtCursor(state: EditorState, format: Format): string {
  const { head } = state.selection.main;
  let line = state.doc.lineAt(head);
  if (format === 'properties') {
    while (line.number > 1 && isContinued(state.doc.line(line.number - 1).text)) line = state.doc.line(line.number - 1);
    return propertyKey(line.text) ?? '';
  }
  // The indentation, a dash, a comma and a comment count as the key of their line.
  const first = line.text.search(/[^\s-]/);
  if (first < 0 || line.text[first] === '#') return '';
  const [atCursor = '', atStart = ''] = [Math.max(head, line.from + first + 1), line.from + first + 1].map((at) =>
    pathOf(state, syntaxTree(state).resolveInner(at, -1)),
  );
  return atStart.startsWith(atCursor) ? atStart : atCursor;
}

function pathOf(state: EditorState, inner: SyntaxNode): string {
  let path = '';
  for (let node: SyntaxNode | null = inner; node; node = node.parent) {
    const key = keyOf(node, (from, to) => state.sliceDoc(from, to));
    if (key !== undefined) path = `.${key}${path}`;
    else if (isItem(node)) path = `[${positionOf(node)}]${path}`;
  }
  return path.replace(/^\./, '');
}

function positionOf(node: SyntaxNode): number {
  let count = 0;
  for (let sibling = node.prevSibling; sibling; sibling = sibling.prevSibling) if (isItem(sibling)) count++;
  return count;
}
