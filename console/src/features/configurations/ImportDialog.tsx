// Imports a zip file of configurations, after a preview.
import { useCallback, useState } from 'react';
import { call } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { FileField } from '@/ui/fields';
import { messages } from './messages';
import { TransferDialog, type TransferOptions } from './TransferDialog';

export function ImportDialog({ namespace, onClose }: { namespace: string; onClose: () => void }) {
  const t = useMessages(messages);
  const [file, setFile] = useState<File>();
  const requestOf = useCallback(
    (options: TransferOptions) =>
      file && call('POST', 'configurations/import', { query: { namespace, ...options }, body: file }),
    [namespace, file],
  );
  return (
    <TransferDialog title={t.importTitle} verb={t.import} namespace={namespace} requestOf={requestOf} onClose={onClose}>
      <FileField label={t.file} hint={t.fileHint} accept=".zip" onChange={setFile} />
    </TransferDialog>
  );
}
