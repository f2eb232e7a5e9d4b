import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { hostAndPort, ipIn } from './address';
import { toCsv } from './csv';
import { curlCommand } from './curl';
import { formatPairs, parsePairs } from './pairs';
import { shorten, visible, visibleParts } from './visible';

test('control and bidi characters become marks, and other scripts stay', () => {
  expect(visible('a\u202eb\u001b\u009b\n订单')).toBe('a‹U+202E›b‹U+001B›‹U+009B›‹U+000A›订单');
});

test('a text of several lines keeps its line ends, but not a lone CR', () => {
  const parts = visibleParts('a\r\n\tb\rc', true);
  expect(parts.map((part) => part.text).join('')).toBe('a\n\tb‹U+000D›c');
});

test('shortening does not cut a character in two', () => {
  expect(shorten('ab😀cd', 4)).toBe('ab…');
});

test('CSV has a BOM, quotes all cells and disarms formulas', () => {
  expect(toCsv([['=1+1', '+a', '-a', '@a', '\ta', '\ra', 'a"b,\nc', 3, null]])).toBe(
    `\ufeff"'=1+1","'+a","'-a","'@a","'\ta","'\ra","a""b,\nc","3",""\r\n`,
  );
});

test('a shell passes the body of a curl command on unchanged', () => {
  const body = { note: `it's $(echo x) \`echo y\` "\\ \u009b\u202e\n` };
  const command = curlCommand({ method: 'PUT', url: "http://localhost/?name=a'b", body }, false);
  expect(command).toMatch(/^[ -~]*$/);
  const words = execFileSync('sh', ['-c', command.replace('curl', "printf '%s\\n'")], { encoding: 'utf8' }).split('\n');
  expect(words[2]).toBe("http://localhost/?name=a'b");
  expect(JSON.parse(words[6] ?? '')).toEqual(body);
});

test('a curl command has no password', () => {
  const command = curlCommand({ method: 'PUT', url: 'http://localhost/', body: { newPassword: 'hunter2' } }, true);
  expect(command).not.toContain('hunter2');
  expect(command).toContain('$ROLLCALL_TOKEN');
});

test('an address is found with or without its port, and a name is none', () => {
  const texts = [' 10.0.0.7:80 ', '10.0.0.0/24', '[fd00::1]:80', 'fd00::/8', '10.0.0', 'cafe', 'a:b'];
  expect(texts.map(ipIn)).toEqual(['10.0.0.7', '10.0.0.0/24', 'fd00::1', 'fd00::/8', undefined, undefined, undefined]);
  expect(hostAndPort({ ip: 'fd00::1', port: 80 })).toBe('[fd00::1]:80');
});

test('any metadata come back from their text', () => {
  const pairs = JSON.parse(
    '{"a":"b=c","k=":" x\\n","":"","\\"q":"\\"","json":"{\\"a\\":1}","__proto__":"p","s":"a\u2028b"}',
  );
  expect(parsePairs(formatPairs(pairs))).toEqual(pairs);
});

test('a line that is no pair is named', () => {
  expect(parsePairs('a = b\r\n\nc')).toBe(3);
});
