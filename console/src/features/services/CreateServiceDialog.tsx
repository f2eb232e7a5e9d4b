// Creates a service, and opens it.
import { useNavigate } from '@tanstack/react-router';
import { useState } from 'react';
import { call, send } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { DEFAULT_GROUP, useNamespace } from '@/session/namespace';
import { ActionDialog } from '@/ui/ActionDialog';
import { Checkbox, TextField } from '@/ui/fields';
import { commonMessages } from '@/ui/messages';
import { servicesMessages } from './messages';

export function CreateServiceDialog({ onClose }: { onClose: () => void }) {
  const t = useMessages(servicesMessages);
  const common = useMessages(commonMessages);
  const navigate = useNavigate();
  const namespace = useNamespace();
  const [name, setName] = useState('');
  const [group, setGroup] = useState(DEFAULT_GROUP);
  const [persistent, setPersistent] = useState(false);
  const query = { namespace, group: group.trim(), name: name.trim() };
  return (
    <ActionDialog
      title={t.create}
      namespace={namespace}
      confirm={common.create}
      calls={query.name && query.group ? [call('POST', 'service', { query, body: { persistent } })] : []}
      verify={async () => (await send(call('GET', 'services', { query }))).items.length > 0}
      done={t.created}
      onDone={() => navigate({ to: '/service', search: query })}
      onClose={onClose}
    >
      <p className="muted">{t.createHint}</p>
      <TextField label={common.name} value={name} onChange={setName} autoFocus />
      <TextField label={common.group} value={group} onChange={setGroup} />
      <Checkbox label={t.takesPersistent} value={persistent} onChange={setPersistent} />
    </ActionDialog>
  );
}
