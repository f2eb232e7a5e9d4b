// Lets a node merge a saved change, and keeps what the user decides about its files.
import { useCallback, useMemo, useState } from 'react';
import { call, send } from '@/api/client';
import { usePreview } from '@/api/preview';
import type { Name } from '@/features/configuration/data';
import { splitList } from '@/text/list';
import { nameKey } from '@/ui/links';
import { type Decision, type PlannedFile, planFile } from './plan';

const PAUSE_MS = 300;

export type Plan = ReturnType<typeof usePlan>;

/** A shell or an editor on Windows may have saved it as UTF-16. */
async function textOf(file: File): Promise<string> {
  const bytes = new Uint8Array(await file.arrayBuffer());
  const encoding = bytes[0] === 0xff ? 'utf-16le' : bytes[0] === 0xfe ? 'utf-16be' : 'utf-8';
  return new TextDecoder(encoding).decode(bytes);
}

export function usePlan(namespace: string, file: File, rename: string) {
  const merge = useCallback(async () => {
    const body = { file: await textOf(file), rename: splitList(rename) };
    return send(call('POST', 'changes/take-over', { query: { namespace }, body }));
  }, [namespace, file, rename]);
  const preview = usePreview(merge, rename ? PAUSE_MS : 0);
  const [decisions, setDecisions] = useState<Record<string, Decision>>({});
  const [leftOut, setLeftOut] = useState<Record<string, boolean>>({});
  const files = useMemo(
    () =>
      preview.data?.items.map((merged): PlannedFile => {
        const key = nameKey({ ...merged.saved, namespace });
        return planFile(namespace, merged, decisions[key], leftOut[key] ?? false);
      }) ?? [],
    [namespace, preview.data, decisions, leftOut],
  );
  return {
    preview,
    files,
    hasDecisions: Object.keys(decisions).length > 0 || Object.values(leftOut).includes(true),
    decide: (planned: PlannedFile, content: string | null, unexpected?: string[]) =>
      setDecisions((all) => ({ ...all, [nameKey(planned)]: { content, over: planned.present, unexpected } })),
    leaveOut: (name: Name, isOn: boolean) => setLeftOut((all) => ({ ...all, [nameKey(name)]: isOn })),
  };
}
