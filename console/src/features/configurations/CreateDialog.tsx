// Asks for the name of a new configuration, and opens the editor.
import { Link, useNavigate } from '@tanstack/react-router';
import { useState } from 'react';
import { FORMAT_CHOICES, type Format, fetchRelease, formatOf, NO_VERSION } from '@/features/configuration/data';
import { useMessages } from '@/i18n/messages';
import { DEFAULT_GROUP } from '@/session/namespace';
import { Button } from '@/ui/Button';
import { Dialog } from '@/ui/Dialog';
import { SelectField, TextField } from '@/ui/fields';
import { commonMessages } from '@/ui/messages';
import { ActionError, Banner } from '@/ui/states';
import { messages } from './messages';

export function CreateDialog({ namespace, onClose }: { namespace: string; onClose: () => void }) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const navigate = useNavigate();
  const [typed, setTyped] = useState({ name: '', group: DEFAULT_GROUP });
  const [chosenFormat, setFormat] = useState<Format>();
  const [outcome, setOutcome] = useState<'pending' | 'exists' | Error>();
  const name = { namespace, group: typed.group.trim() || DEFAULT_GROUP, name: typed.name.trim() };
  const format = chosenFormat ?? formatOf(name.name) ?? 'text';
  const type = (changes: Partial<typeof typed>) => {
    setTyped({ ...typed, ...changes });
    setOutcome(undefined);
  };
  // The node judges the name now, before anybody writes a content for it.
  const submit = async () => {
    if (!name.name) return;
    setOutcome('pending');
    const found = await fetchRelease(name).catch((error: Error) => error);
    if (found instanceof Error) setOutcome(found);
    else if (found.version !== NO_VERSION) setOutcome('exists');
    else await navigate({ to: '/configuration', search: { ...name, create: format } });
  };
  const footer = (
    <>
      <Button onPress={onClose}>{common.cancel}</Button>
      <Button type="submit" variant="primary" disabled={!name.name} pending={outcome === 'pending'}>
        {t.continue}
      </Button>
    </>
  );
  return (
    <Dialog title={t.create} namespace={namespace} footer={footer} onSubmit={submit} onClose={onClose}>
      <TextField
        label={t.dataId}
        mono
        placeholder="orders.yaml"
        hint={t.createHint}
        value={typed.name}
        onChange={(next) => type({ name: next })}
        autoFocus
      />
      <div className="columns">
        <TextField label={common.group} mono value={typed.group} onChange={(group) => type({ group })} />
        <SelectField label={t.format} choices={FORMAT_CHOICES} value={format} onChange={setFormat} />
      </div>
      {outcome === 'exists' && (
        <Banner tone="warning">
          {t.exists}{' '}
          <Link to="/configuration" search={name}>
            {t.open}
          </Link>
        </Banner>
      )}
      {outcome instanceof Error && <ActionError error={outcome} />}
    </Dialog>
  );
}
