// Copies configurations to another namespace, group or name, after a preview.

import { useCallback, useState } from 'react';
import { call, send } from '@/api/client';
import { MOST_FILES } from '@/features/changes/files';
import type { Name } from '@/features/configuration/data';
import { proposalMessages } from '@/features/proposals/messages';
import { useMessages } from '@/i18n/messages';
import { useNamespace } from '@/session/namespace';
import { useNamespaceChoices } from '@/session/namespace-choices';
import { SelectField, TextField } from '@/ui/fields';
import { nameOf } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { messages } from './messages';
import { TransferDialog } from './TransferDialog';
import type { TransferOptions } from './use-transfer';

export function CloneDialog(props: { originals: Name[]; onClose: () => void }) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const [originals] = useState(props.originals);
  const only = originals.length === 1 ? originals[0] : undefined;
  const [namespace, setNamespace] = useState(useNamespace());
  const [group, setGroup] = useState(only?.group ?? '');
  const [name, setName] = useState(only?.name ?? '');
  const requestOf = useCallback(
    (options: TransferOptions) => {
      const items = originals.map((from) => ({
        from: nameOf(from),
        group: group.trim() || undefined,
        name: name.trim() || undefined,
      }));
      return call('POST', 'configurations/clone', { query: { namespace, ...options }, body: { items } });
    },
    [originals, namespace, group, name],
  );
  const { tooManyFiles } = useMessages(proposalMessages);
  const readCopies = useCallback(async () => {
    if (originals.length > MOST_FILES) throw new Error(tooManyFiles(MOST_FILES));
    const copy = async (from: Name) => ({
      ...(await send(call('GET', 'configuration', { query: nameOf(from) }))),
      namespace,
      group: group.trim() || from.group,
      name: name.trim() || from.name,
    });
    return { items: await Promise.all(originals.map(copy)), unrecognized: [] };
  }, [originals, namespace, group, name, tooManyFiles]);
  return (
    <TransferDialog
      title={t.cloneTitle(originals.length)}
      verb={t.clone}
      namespace={namespace}
      requestOf={requestOf}
      readCopies={readCopies}
      onClose={props.onClose}
    >
      <SelectField
        label={t.targetNamespace}
        choices={useNamespaceChoices()}
        value={namespace}
        onChange={setNamespace}
      />
      <TextField label={common.group} mono placeholder={t.sameGroup} value={group} onChange={setGroup} />
      {only && <TextField label={t.dataId} mono value={name} onChange={setName} />}
    </TransferDialog>
  );
}
