import { expect, test } from 'vitest';
import { conflictsOf, merge, resolve } from './merge';
import { RandomText } from './random-text';

/** None after a conflict. */
function merged(format: string, base: string, mine: string, theirs: string): string | undefined {
  const { parts } = merge(base, mine, theirs, format);
  return conflictsOf(parts).length > 0 ? undefined : resolve(parts, theirs, () => 'mine');
}

const block = (name: string, retries = 3) =>
  `${name}:\n  url: http://${name}\n  timeout: 3000\n  retries: ${retries}\n`;

test.each(['yaml', 'text'])('%s: an edit stays in its block when a copy of that is appended', (format) => {
  const content = (threads: number, retries: number) => `threads: ${threads}\n${block('pay', retries)}`;
  expect(merged(format, content(1, 3), content(1, 0), content(2, 3) + block('sms'))).toBe(content(2, 0) + block('sms'));
});

test.each(['yaml', 'text'])('%s: a key that is appended to a removed block is a conflict', (format) => {
  const base = block('pay') + block('sms');
  expect(merged(format, base, `${base}  new: 1\n`, block('pay'))).toBeUndefined();
});

test.each([
  ['a renamed parent', 'a:\n  x: 1\n', 'a:\n  x: 1\n  y: 2\n', 'b:\n  x: 1\n'],
  ['a new parent above the key', 'a:\n  x: 1\n  y: 1\n', 'a:\n  x: 1\n  y: 2\n', 'a:\n  x: 1\nb:\n  y: 1\n'],
  ['one key in two spellings', 'k: 0\n', 'a.b: 1\nk: 0\n', 'k: 0\na:\n  b: 2\n'],
  ['another indentation', 'a:\n  x: 1\n', 'a:\n  x: 1\n  y: 2\n', 'a:\n    x: 1\n'],
  [
    'renumbered items',
    '- n: 1\n  v: a\n  w: 1\n',
    '- n: 1\n  v: a\n  w: 2\n',
    '- n: 1\n  v: b\n  w: 1\n- n: 2\n  v: a\n  w: 1\n',
  ],
])('the author is asked about %s', (_, base, mine, theirs) => {
  expect(merged('yaml', base, mine, theirs)).toBeUndefined();
});

test('a key that both add in different places is asked about, and nothing else', () => {
  const theirs = 'a=1\nb=1\nc=1\nn=theirs\n';
  const { parts } = merge('a=1\nb=1\nc=1\n', 'n=mine\na=1\nb=2\nc=1\n', theirs, 'properties');
  expect(conflictsOf(parts).map(({ key }) => key)).toEqual(['n', 'n']);
  expect(resolve(parts, theirs, () => 'theirs')).toBe('a=1\nb=2\nc=1\nn=theirs\n');
});

test('a merge says why it knows no keys', () => {
  const obstacle = (format: string, mine: string) => merge('{}', mine, '{}', format).obstacle;
  expect(obstacle('json', '\uFEFF{ // c\r\n"a": "//" /* d */}')).toBeUndefined();
  expect([obstacle('json', '{'), obstacle('xml', ''), obstacle('yaml', '#'.repeat(1_000_001))]).toEqual([
    'syntax',
    'format',
    'size',
  ]);
});

type Block = { name: string; pairs: [key: string, value: number][] };

const yamlPairs = ({ pairs }: Block, indent: string) =>
  pairs.map(([key, value]) => `${indent}${key}: ${value}\n`).join('');
const inYaml = (write: (block: Block) => string) => ({
  format: 'yaml',
  write: (all: Block[]) => all.map(write).join(''),
});
const inJson = (shape: (all: Block[]) => unknown) => ({
  format: 'json',
  write: (all: Block[]) => JSON.stringify(shape(all), null, 2),
});

const LAYOUTS = {
  'YAML maps': inYaml((one) => `${one.name}:\n  # Tuned.\n  pool:\n${yamlPairs(one, '    ')}\n`),
  'YAML items': inYaml((one) => `- id: ${one.name}\n${yamlPairs(one, '  ')}`),
  'YAML items without a name': inYaml((one) => `- on: true\n  host: ${one.name}\n${yamlPairs(one, '  ')}`),
  'YAML documents': inYaml((one) => `---\nspring.profiles: ${one.name}\n${yamlPairs(one, '')}`),
  'JSON objects': inJson((all) => Object.fromEntries(all.map(({ name, pairs }) => [name, Object.fromEntries(pairs)]))),
  'JSON items': inJson((all) => all.map(({ name, pairs }) => ({ name, ...Object.fromEntries(pairs) }))),
  properties: {
    format: 'properties',
    write: (all: Block[]) => all.map((one) => `${yamlPairs(one, `${one.name}.`)}\n`).join(''),
  },
};

/** Reads each layout without the code under test: a key belongs to the last block that was named. */
function pairsIn(text: string): [string, string][] {
  let name = '';
  return [...text.matchAll(/(b\d+)|(k\d)"?: (\d)/g)].flatMap(([, block, key, value = '']): [string, string][] => {
    name = block ?? name;
    return key ? [[`${name}.${key}`, value]] : [];
  });
}

/** The keys with the changes of both. A key that they dispute has a value that no merge can give. */
function expectedPairs(texts: string[]): string[] {
  const versions = texts.map((text) => new Map(pairsIn(text)));
  return [...new Set(versions.flatMap((pairs) => [...pairs.keys()]))].flatMap((key) => {
    const [base, mine, theirs] = versions.map((pairs) => pairs.get(key));
    const value = mine === base ? theirs : theirs === base || theirs === mine ? mine : 'disputed';
    return value === undefined ? [] : `${key},${value}`;
  });
}

/** Adds, changes and removes keys and blocks. New blocks are copies, with numbers from `fresh`. */
function edited(random: RandomText, blocks: Block[], fresh: number): Block[] {
  const all = structuredClone(blocks);
  for (let left = 1 + random.below(3); left > 0; left--) {
    const at = random.below(all.length);
    const pairs = all[at]?.pairs ?? [];
    const [place, key, name] = [random.below(pairs.length), `k${4 + random.below(2)}`, `b${fresh + left}`];
    const edits = [
      () => pairs[place]?.splice(1, 1, random.below(3)),
      () => pairs.some(([own]) => own === key) || pairs.splice(place + random.below(2), 0, [key, random.below(2)]),
      () => pairs.splice(place, 1),
      () => all.splice(at + random.below(2), 0, { name, pairs: structuredClone(pairs) }),
      () => all.length > 1 && all.splice(at, 1),
    ];
    edits[random.below(edits.length)]?.();
  }
  return all;
}

const similar = (...numbers: number[]): Block[] =>
  numbers.map((number) => ({ name: `b${number}`, pairs: [0, 1, 2, 3].map((key) => [`k${key}`, 3]) }));

const ROUNDS = 300;
const TIMEOUT_MS = 120_000;

for (const [layout, { format, write }] of Object.entries(LAYOUTS)) {
  test(`${layout}: a merge has exactly both sets of changes, or a conflict`, { timeout: TIMEOUT_MS }, () => {
    const [random, blocks] = [new RandomText(1), similar(0, 1, 2, 3)];
    let settled = 0;
    for (let round = 0; round < ROUNDS; round++) {
      const texts = [write(blocks), write(edited(random, blocks, 10)), write(edited(random, blocks, 12))] as const;
      const result = merged(format, ...texts);
      if (result === undefined) continue;
      settled++;
      if (format === 'json') JSON.parse(result);
      expect(pairsIn(result).map(String).sort(), texts.join('\n=====\n')).toEqual(expectedPairs([...texts]).sort());
    }
    expect(settled).toBeGreaterThan(ROUNDS / 5);
  });

  test(`${layout}: edits of distant keys give no conflict`, { timeout: TIMEOUT_MS }, () => {
    const [random, head, tail] = [new RandomText(2), similar(0, 1), similar(3, 4)];
    const content = (first: Block[], last: Block[]) => write([...first, ...similar(2), ...last]);
    for (let round = 0; round < ROUNDS; round++) {
      const [first, last] = [edited(random, head, 10), edited(random, tail, 20)];
      const [one, other] = [content(first, tail), content(head, last)];
      const [mine, theirs] = round % 2 ? [one, other] : [other, one];
      expect(merged(format, content(head, tail), mine, theirs), `${mine}\n=====\n${theirs}`).toBe(content(first, last));
    }
  });
}
