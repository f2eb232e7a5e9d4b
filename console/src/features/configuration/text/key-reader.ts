// The key that each line of a content belongs to, for a merge. Values stay as they are written, so an alias is one value.

import { jsonLanguage } from '@codemirror/lang-json';
import { yamlLanguage } from '@codemirror/lang-yaml';
import { LARGE_CONTENT } from './bytes';
import { isContinued, isItem, keyOf, propertyKey, type SyntaxNode } from './syntax-nodes';

const DEEPEST = 200;
/** The keys that name an item of a list or a document, wherever that moves. */
const ITEM_NAME = /^(id|name|key|resource)$/;
const DOCUMENT_NAME = /^spring\.(profiles|config\.activate\.on-profile)$/;

export type Obstacle = 'format' | 'syntax' | 'size';

export interface Keys {
  /** For each line. */
  paths: string[];
  /** Also of maps and lists. A key that is there twice has both values. */
  values: Map<string, string>;
}

interface Entry {
  /** None for an item or a document. */
  key: string | undefined;
  from: number;
  text: string;
  entries: Entry[];
}

/** One reader gives equal items of several contents the same path. */
export class KeyReader {
  private readonly numbers = new Map<string, number>();

  constructor(private readonly format: string) {}

  read(lines: readonly string[]): Keys | Obstacle {
    if (this.format === 'properties') return ofProperties(lines);
    if (this.format !== 'yaml' && this.format !== 'json') return 'format';
    const written = lines.join('\n');
    if (written.length > LARGE_CONTENT) return 'size';
    const text = this.format === 'json' ? withoutComments(written) : written;
    const tree = (this.format === 'json' ? jsonLanguage : yamlLanguage).parser.parse(text);
    for (const cursor = tree.cursor(); cursor.next(); ) if (cursor.type.isError && text !== '') return 'syntax';

    const keys: Keys = { paths: lines.map(() => ''), values: new Map() };
    const lineAt = new Uint32Array(text.length + 1);
    for (let at = 0, line = 0; at <= text.length; at++) lineAt[at] = text[at] === '\n' ? line++ : line;
    const visit = (entries: Entry[], parent: string, areDocuments = false): void => {
      const steps = this.stepsTo(entries, areDocuments);
      entries.forEach((entry, index) => {
        const path = `${parent}${steps[index]}`;
        keys.paths.fill(path, lineAt[entry.from], (lineAt[entry.from + entry.text.length] ?? 0) + 1);
        add(keys, path, entry.entries.length > 0 ? '{…}' : entry.text);
        visit(entry.entries, path);
      });
    };
    visit(entriesIn(tree.topNode, text, 0), '', this.format === 'yaml');
    return keys;
  }

  /** A position says nothing about an item. So one without a name of its own is known only by its whole text. */
  private stepsTo(entries: Entry[], areDocuments: boolean): string[] {
    const steps = entries.map((entry) => {
      if (entry.key !== undefined) return `.${entry.key}`;
      const name = nameOf(entry, areDocuments ? DOCUMENT_NAME : ITEM_NAME, '');
      return name ? `[${name}]` : areDocuments ? '' : undefined;
    });
    const counts = new Map<string | undefined, number>();
    for (const step of steps) counts.set(step, (counts.get(step) ?? 0) + 1);
    return entries.map(({ key, text }, index) => {
      const step = steps[index];
      if (step !== undefined && (key !== undefined || counts.get(step) === 1)) return step;
      if (!this.numbers.has(text)) this.numbers.set(text, this.numbers.size);
      return `[#${this.numbers.get(text)}]`;
    });
  }
}

/** A path of a reader, for people. */
export function readablePath(path: string): string {
  return path.replace(/^\./, '').replace(/\[#\d+\]/g, '[…]');
}

function entriesIn(parent: SyntaxNode, text: string, depth: number): Entry[] {
  const found: Entry[][] = [];
  for (let node = depth < DEEPEST ? parent.firstChild : null; node; node = node.nextSibling) {
    const key = keyOf(node, (from, to) => text.slice(from, to));
    const entries = entriesIn(node, text, depth + 1);
    const isEntry = key !== undefined || isItem(node) || (node.name === 'Document' && entries.length > 0);
    found.push(isEntry ? [{ key, from: node.from, text: text.slice(node.from, node.to).trimEnd(), entries }] : entries);
  }
  return found.flat();
}

function nameOf({ entries }: Entry, wanted: RegExp, prefix: string): string | undefined {
  for (const entry of entries) {
    const path = `${prefix}${entry.key}`;
    const name = entry.entries.length > 0 ? nameOf(entry, wanted, `${path}.`) : wanted.test(path) && entry.text;
    if (name) return name;
  }
  return undefined;
}

function add({ values }: Keys, path: string, value: string): void {
  values.set(path, `${values.get(path) ?? ''}${value}\n`);
}

function ofProperties(lines: readonly string[]): Keys {
  const keys: Keys = { paths: [], values: new Map() };
  let open: string | undefined;
  for (const line of lines) {
    const key: string | undefined = open ?? propertyKey(line);
    keys.paths.push(key ?? '');
    if (key) add(keys, key, line);
    open = isContinued(line) ? key : undefined;
  }
  return keys;
}

function withoutComments(json: string): string {
  return json.replace(/"(?:[^"\\\n]|\\.)*"?|\/\/.*|\/\*[\s\S]*?(?:\*\/|$)/g, (part) =>
    part.startsWith('"') ? part : part.replace(/[^\n]/g, ' '),
  );
}
