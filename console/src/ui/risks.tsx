// Harms for which a node refuses a write, and the box with which the user insists.
import { useMemo, useState } from 'react';
import { type ApiCall, ApiError, type Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { Checkbox } from './fields';
import { commonMessages } from './messages';

/** The name of each risk in the header, by the code of its refusal. */
export const RISKS: Partial<Record<Schema['ErrorDetail']['code'], string>> = {
  invalidContent: 'invalid-content',
  misspeltReference: 'misspelt-reference',
  cutOffListeners: 'cut-off-listeners',
  clearText: 'clear-text',
  withdrawnContent: 'withdrawn-content',
  reusedNamespace: 'reused-namespace',
};

type Detail = Schema['ErrorDetail'] | null | undefined;

export const detailOf = (error: Error | null): Detail => (error instanceof ApiError ? error.detail : undefined);

/** The risks of `refusals` stay on offer. `foreseen` are those that a check has found in the present input. */
export function useRisks(refusals: Detail[], foreseen: string[] = []) {
  const t = useMessages(commonMessages);
  const [refused, setRefused] = useState<string[]>([]);
  const [accepted, setAccepted] = useState<string[]>([]);
  const further = refusals
    .flatMap((detail) => (detail && RISKS[detail.code]) ?? [])
    .filter((risk) => !refused.includes(risk));
  if (further.length > 0) setRefused([...refused, ...further]);
  const offered = [...new Set([...refused, ...foreseen])];
  // A new risk needs a new consent.
  const insists = offered.every((risk) => accepted.includes(risk));
  const allow = useMemo(() => (insists ? accepted : []), [insists, accepted]);
  return {
    allow,
    /** A check has found a risk that the user has not accepted. */
    blocks: foreseen.length > 0 && !insists,
    allowing: <T,>(request: ApiCall<T>): ApiCall<T> => ({ ...request, allow: [...(request.allow ?? []), ...allow] }),
    field: offered.length > 0 && (
      <Checkbox label={t.insist} value={insists} onChange={(on) => setAccepted(on ? offered : [])} />
    ),
  };
}
