// Makes characters visible that could hide or reorder text. Clients choose names, so a name may have any of them.

// Controls, format characters (bidi marks, zero widths), line separators, halves of surrogate pairs, and spaces that
// pass for the plain one.
const HIDDEN = /([\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}]|(?! )\p{Zs})/u;

export interface TextPart {
  text: string;
  isMark: boolean;
}

function markOf(character: string): string {
  return `‹U+${(character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')}›`;
}

/** Splits a text into plain parts and marks such as "‹U+202E›". With `multiline`, line ends and tabs stay, and with `isProse` full-width spaces. */
export function visibleParts(text: string, multiline = false, isProse = false): TextPart[] {
  return (multiline ? text.replaceAll('\r\n', '\n') : text)
    .split(HIDDEN)
    .map((part, index) => {
      const stays = (multiline && (part === '\n' || part === '\t')) || (isProse && part === '\u3000');
      const isMark = index % 2 === 1 && !stays;
      return { text: isMark ? markOf(part) : part, isMark };
    })
    .filter((part) => part.text !== '');
}

/** For places that take only a string: titles, labels, SVG. */
export function visible(text: string): string {
  return visibleParts(text)
    .map((part) => part.text)
    .join('');
}

export function shorten(text: string, length: number): string {
  return text.length <= length ? text : `${text.slice(0, length - 1).replace(/[\ud800-\udbff]$/, '')}…`;
}
