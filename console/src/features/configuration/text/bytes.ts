// An editor knows only LF and no byte order mark. These functions take both away, and put them back.

import { lineDiff } from './line-diff';

/** Above this many characters a content has no colours and no keys, and is checked only in the review. */
export const LARGE_CONTENT = 1_000_000;

const BOM = '\uFEFF';
const LINE_END = /\r\n|\r|\n/g;
const NAMES = { '\n': 'LF', '\r\n': 'CRLF', '\r': 'CR' } as const;

/** What a content has that its plain text does not show. */
export interface Form {
  lineEnds: 'LF' | 'CRLF' | 'CR' | 'mixed';
  hasBom: boolean;
}

/** The content as the editor shows it. */
export function plainText(content: string): string {
  return (content.startsWith(BOM) ? content.slice(1) : content).replace(/\r\n?/g, '\n');
}

export function formOf(content: string): Form {
  const [first, second] = lineEndsIn(content);
  return { lineEnds: second ? 'mixed' : NAMES[first ?? '\n'], hasBom: content.startsWith(BOM) };
}

/**
 * The content for the plain `text`, an edit of `original`. Each line keeps its end, also a changed one. A new
 * line ends like the line before it.
 */
export function withBytesOf(original: string, text: string): string {
  const mark = original.startsWith(BOM) ? BOM : '';
  const [first = '\n', second] = lineEndsIn(original);
  return mark + (second ? withMixedEnds(original, text) : text.replaceAll('\n', first));
}

/** The size in UTF-8. */
export function formatSize(content: string): string {
  const bytes = new TextEncoder().encode(content).length;
  if (bytes < 1024) return `${bytes} B`;
  return bytes < 1024 ** 2 ? `${(bytes / 1024).toFixed(1)} KiB` : `${(bytes / 1024 ** 2).toFixed(1)} MiB`;
}

function lineEndsIn(content: string): (keyof typeof NAMES)[] {
  if (!content.includes('\r')) return ['\n'];
  const found: (keyof typeof NAMES)[] = [];
  if (content.includes('\r\n')) found.push('\r\n');
  if (/(?<!\r)\n/.test(content)) found.push('\n');
  if (/\r(?!\n)/.test(content)) found.push('\r');
  return found;
}

function withMixedEnds(original: string, text: string): string {
  const before = plainText(original).split('\n');
  const ends = original.match(LINE_END) ?? [];
  const lines = text.split('\n');
  const parts: string[] = [];
  let end = ends[0] ?? '\n';
  let next = 0;
  const copy = (until: number, source: number, sourceEnd: number): void => {
    for (let from = source; next < until; next++, from++) {
      const line = lines[next] ?? '';
      const own = (from < sourceEnd ? ends[from] : undefined) ?? end;
      // CR, an empty line and LF would be read as one CRLF.
      end = next > 0 && end === '\r' && line === '' && own === '\n' ? '\r' : own;
      parts.push(next === lines.length - 1 ? line : line + end);
    }
  };
  let source = 0;
  for (const hunk of lineDiff(before, lines)) {
    copy(hunk.fromB, source, hunk.fromA);
    copy(hunk.toB, hunk.fromA, hunk.toA);
    source = hunk.toA;
  }
  copy(lines.length, source, before.length);
  return parts.join('');
}
