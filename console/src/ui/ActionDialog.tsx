// The dialog of a change: its fields, its error in place, "copy as curl", and the button that sends it.

import { type ReactNode, useState } from 'react';
import { useAction } from '@/api/action';
import type { ApiCall } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { useProductionName } from '@/session/namespace';
import { shorten, visible } from '@/text/visible';
import { Button } from './Button';
import { CopyAsCurl } from './copy';
import { Dialog, type DialogProps } from './Dialog';
import { TextField } from './fields';
import { commonMessages } from './messages';
import { detailOf, useRisks } from './risks';
import type { Shown } from './shown';
import { ActionError, type ErrorProps } from './states';
import { toast } from './toast';

interface Props<T> extends Pick<DialogProps, 'title' | 'namespace' | 'size'>, Pick<ErrorProps, 'explain'> {
  /** Sent one after the other. None while the input is incomplete. */
  calls: ApiCall<T>[];
  confirm: string;
  danger?: boolean;
  /** Above 1, the user must type this number: for removing many things. */
  typedCount?: number;
  /** Reads again after a write without an answer, and says whether it was made. */
  verify?: () => Promise<boolean>;
  /** Of `useShown`. Each dialog that shows or replaces a present state needs it. */
  shown?: Shown;
  /** The toast after success. */
  done?: string;
  /** Gets the answers that arrived. By default the dialog closes. */
  onDone?: (results: T[]) => void;
  onClose: () => void;
  children?: ReactNode;
}

export function ActionDialog<T>(props: Props<T>) {
  const {
    calls: given,
    confirm,
    danger,
    typedCount = 0,
    verify,
    shown,
    explain,
    done,
    onDone,
    onClose,
    children,
    ...dialog
  } = props;
  const t = useMessages(commonMessages);
  const production = useProductionName(dialog.namespace);
  const placed = new Set([dialog.namespace].flat()).size > 1 ? t.alsoInProduction : t.inProduction;
  const action = useAction();
  const risks = useRisks([detailOf(action.error)]);
  const calls = given.map(risks.allowing);
  const [typed, setTyped] = useState('');
  const ready = calls.length > 0 && !shown?.isGone && (typedCount <= 1 || typed.trim() === String(typedCount));
  const submit = async () => {
    if (!ready || action.pending) return;
    const results = await action.run(calls, verify, shown);
    if (!results) return;
    if (done) toast(done);
    (onDone ?? onClose)(results);
  };
  const footer = (
    <>
      <CopyAsCurl calls={calls} />
      <span className="grow" />
      <Button onPress={onClose}>{t.cancel}</Button>
      <Button type="submit" variant={danger ? 'danger' : 'primary'} disabled={!ready} pending={action.pending}>
        {production ? placed(confirm, visible(shorten(production, 40))) : confirm}
      </Button>
    </>
  );
  return (
    <Dialog {...dialog} footer={footer} onClose={onClose} onSubmit={submit}>
      {shown?.question}
      {children}
      {typedCount > 1 && <TextField label={t.typeCount(typedCount)} value={typed} onChange={setTyped} />}
      <ActionError error={action.error} explain={explain} />
      {risks.field}
      {action.completed > 0 && action.completed < action.total && <p>{t.partlyDone(action.completed, action.total)}</p>}
    </Dialog>
  );
}
