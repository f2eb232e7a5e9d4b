// Imports a zip file of configurations, or a saved change, after a preview.

import { useCallback, useMemo, useState } from 'react';
import { call, send } from '@/api/client';
import { TakeOverDialog } from '@/features/changes/take-over/TakeOverDialog';
import { useMessages } from '@/i18n/messages';
import { FileField } from '@/ui/fields';
import { messages } from './messages';
import { TransferDialog } from './TransferDialog';
import type { TransferOptions } from './use-transfer';

export function ImportDialog({ namespace, onClose }: { namespace: string; onClose: () => void }) {
  const t = useMessages(messages);
  const [file, setFile] = useState<File>();
  const requestOf = useCallback(
    (options: TransferOptions) =>
      file && call('POST', 'configurations/import', { query: { namespace, ...options }, body: file }),
    [namespace, file],
  );
  const readCopies = useMemo(
    () => file && (() => send(call('POST', 'configurations/unpack', { query: { namespace }, body: file }))),
    [namespace, file],
  );
  const field = <FileField label={t.file} hint={t.fileHint} accept=".zip,.json" onChange={setFile} />;
  if (file?.name.toLowerCase().endsWith('.json'))
    return <TakeOverDialog namespace={namespace} file={file} fileField={field} onClose={onClose} />;
  return (
    <TransferDialog
      title={t.importTitle}
      verb={t.import}
      namespace={namespace}
      requestOf={requestOf}
      readCopies={readCopies}
      onClose={onClose}
    >
      {field}
    </TransferDialog>
  );
}
