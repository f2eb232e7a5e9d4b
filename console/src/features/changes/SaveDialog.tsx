// Saves all changes of a namespace since a time as a file.
import { useState } from 'react';
import { call } from '@/api/client';
import { useDownload } from '@/api/download';
import { useMessages } from '@/i18n/messages';
import { Button } from '@/ui/Button';
import { CopyAsCurl } from '@/ui/copy';
import { Dialog } from '@/ui/Dialog';
import { commonMessages } from '@/ui/messages';
import { ActionError } from '@/ui/states';
import { TimeField } from '@/ui/TimeField';
import { changeMessages } from './messages';

export function SaveDialog({
  namespace,
  onClose,
  ...given
}: {
  namespace: string;
  since?: string;
  onClose: () => void;
}) {
  const [t, common] = [useMessages(changeMessages), useMessages(commonMessages)];
  const [since, setSince] = useState(given.since);
  const download = useDownload(onClose);
  const request = since ? call('GET', 'changes/export', { query: { namespace, since } }) : undefined;
  const footer = (
    <>
      <CopyAsCurl calls={request ? [request] : []} />
      <span className="grow" />
      <Button onPress={onClose}>{common.cancel}</Button>
      <Button type="submit" variant="primary" disabled={!request} pending={download.pending}>
        {common.save}
      </Button>
    </>
  );
  return (
    <Dialog
      title={t.save}
      namespace={namespace}
      footer={footer}
      onSubmit={() => request && download.start(request, `changes-${namespace}`, 'json')}
      onClose={onClose}
    >
      <TimeField label={t.saveSince} value={since} onChange={setSince} />
      <p className="muted">{t.saveText}</p>
      <ActionError error={download.error} />
    </Dialog>
  );
}
