// A zip file without compression, with any names in it.
import { crc32 } from 'node:zlib';

function numbers(...fields: [bytes: number, value: number][]): Buffer {
  return Buffer.concat(
    fields.map(([bytes, value]) => {
      const field = Buffer.alloc(bytes);
      field.writeUIntLE(value, 0, bytes);
      return field;
    }),
  );
}

export function zipOf(entries: Record<string, string>): Buffer {
  let files = Buffer.alloc(0);
  let directory = Buffer.alloc(0);
  for (const [path, text] of Object.entries(entries)) {
    const [name, content] = [Buffer.from(path), Buffer.from(text)];
    // Version, the flag for UTF-8, method, time, checksum, both sizes, and the lengths of name and extra field.
    const header = numbers(
      [2, 20],
      [2, 0x800],
      [2, 0],
      [4, 0x21_0000],
      [4, crc32(content)],
      [4, content.length],
      [4, content.length],
      [2, name.length],
      [2, 0],
    );
    directory = Buffer.concat([
      directory,
      numbers([4, 0x02014b50], [2, 20]),
      header,
      Buffer.alloc(10),
      numbers([4, files.length]),
      name,
    ]);
    files = Buffer.concat([files, numbers([4, 0x04034b50]), header, name, content]);
  }
  const count = Object.keys(entries).length;
  return Buffer.concat([
    files,
    directory,
    numbers([4, 0x06054b50], [4, 0], [2, count], [2, count], [4, directory.length], [4, files.length], [2, 0]),
  ]);
}
