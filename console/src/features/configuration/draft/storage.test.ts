import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { type Draft, listDrafts, openDraft, readDraft, removeDraft, storeDraft } from './storage';

const NAME = { namespace: 'dev', group: 'SHOP', name: 'orders.yaml' };
const QUOTA = 1_000;

function draft(base: string, content: string): Draft {
  return { baseVersion: '7', base, content, attributes: {}, note: 'why', audience: 'all', ips: '', tag: '' };
}

function reopened(base?: string): Draft | undefined {
  const stored = readDraft(NAME);
  return stored && openDraft(stored, stored.base ?? base ?? '');
}

beforeEach(() => {
  const items: Record<string, string> = Object.create({
    getItem: (key: string) => items[key] ?? null,
    removeItem: (key: string) => delete items[key],
    setItem(key: string, value: string) {
      if (value.length > QUOTA) throw new Error('no room');
      items[key] = value;
    },
  });
  vi.stubGlobal('sessionStorage', items);
});
afterEach(() => void vi.unstubAllGlobals());

test('a draft comes back with its base, and apart from that of a gray release', () => {
  storeDraft(NAME, draft('a\r\n', 'b\r\n'));
  storeDraft({ ...NAME, gray: 'ips' }, draft('a', 'gray'));
  expect(reopened()).toEqual(draft('a\r\n', 'b\r\n'));
  removeDraft(NAME);
  expect(listDrafts()).toEqual([{ ...NAME, gray: 'ips' }]);
});

test('a draft of a content without room is stored as its changes', () => {
  const base = 'line\n'.repeat(QUOTA);
  expect(storeDraft(NAME, draft(base, `top\n${base}end`))).toBe(true);
  expect(reopened(base)).toEqual(draft(base, `top\n${base}end`));
});

test('changes without room are reported, and the state before them stays', () => {
  storeDraft(NAME, draft('a', 'b'));
  expect(storeDraft(NAME, draft('a', 'x'.repeat(QUOTA)))).toBe(false);
  expect(reopened()?.content).toBe('b');
});
