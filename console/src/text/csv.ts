// CSV that a spreadsheet opens as text, whatever clients have put into the cells.

export type CsvCell = string | number | boolean | null | undefined;

function quoted(cell: CsvCell): string {
  const text = String(cell ?? '');
  const harmless = /^[=+\-@\t\r]/.test(text) ? `'${text}` : text;
  return `"${harmless.replaceAll('"', '""')}"`;
}

/** Begins with a BOM, without which Excel does not read UTF-8. */
export function toCsv(rows: CsvCell[][]): string {
  return `\ufeff${rows.map((row) => `${row.map(quoted).join(',')}\r\n`).join('')}`;
}
