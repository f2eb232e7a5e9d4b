// Creates a machine token, and shows it for the only time.

import { useState } from 'react';
import { call, type Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { splitList } from '@/text/list';
import { visible } from '@/text/visible';
import { ActionDialog } from '@/ui/ActionDialog';
import { Button } from '@/ui/Button';
import { Snippet } from '@/ui/copy';
import { Dialog } from '@/ui/Dialog';
import { DurationField } from '@/ui/DurationField';
import { TextField } from '@/ui/fields';
import { commonMessages } from '@/ui/messages';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import { GrantFields, useGrant } from './GrantFields';
import { messages } from './messages';

const NEVER = 'never';
const LIVES_IN_DAYS = [1, 7, 30, 90, 365];

export function CreateTokenDialog({ onClose }: { onClose: () => void }) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const [typedName, setName] = useState('');
  const [networks, setNetworks] = useState('');
  const [life, setLife] = useState(NEVER);
  const [created, setCreated] = useState<Schema['CreatedToken']>();
  const grant = useGrant();
  const name = typedName.trim();
  if (created) {
    return (
      <Dialog
        title={visible(t.created(name))}
        onSubmit={onClose}
        footer={
          <Button type="submit" variant="primary">
            {t.done}
          </Button>
        }
      >
        <p>{t.tokenOnce}</p>
        <Snippet title={t.token}>{created.token}</Snippet>
        {created.warnings.map((warning) => (
          <Banner key={warning} tone="warning">
            <SafeText>{warning}</SafeText>
          </Banner>
        ))}
      </Dialog>
    );
  }
  const body = { roles: grant.plan.roles, networks: splitList(networks), life: life === NEVER ? undefined : life };
  const lives = LIVES_IN_DAYS.map((days) => ({ value: `${days}d`, label: t.afterDays(days) }));
  return (
    <ActionDialog
      title={t.createToken}
      calls={
        name && life && body.roles.length > 0 ? grant.callsWith(call('POST', 'token', { query: { name }, body })) : []
      }
      confirm={common.create}
      onDone={(results) => setCreated(results.find((result): result is Schema['CreatedToken'] => 'token' in result))}
      onClose={onClose}
    >
      <TextField label={common.name} value={typedName} onChange={setName} autoFocus />
      <DurationField
        label={t.expires}
        choices={[{ value: NEVER, label: t.never }, ...lives]}
        value={life}
        onChange={setLife}
      />
      <TextField
        label={t.networks}
        mono
        value={networks}
        onChange={setNetworks}
        placeholder="10.0.0.0/8"
        hint={t.networksHint}
      />
      <GrantFields {...grant} />
    </ActionDialog>
  );
}
