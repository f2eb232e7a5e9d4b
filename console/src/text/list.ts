// A list as people type it.

/** The items between commas, semicolons and blanks, also those of a Chinese keyboard. */
export function splitList(text: string): string[] {
  return text.split(/[\s,;，；、]+/).filter(Boolean);
}
