// The form for a new version of a secret. The value lives in its state only, and leaves it in the body of one request.
import { type ClipboardEvent, useState } from 'react';
import { useAction } from '@/api/action';
import { call, type Schema } from '@/api/client';
import type { Name } from '@/features/configuration/data';
import { useMessages } from '@/i18n/messages';
import { Button } from '@/ui/Button';
import { Checkbox, TextField } from '@/ui/fields';
import { SafeText } from '@/ui/SafeText';
import { ActionError, Banner } from '@/ui/states';
import { secretMessages } from './messages';

/** Browsers offer to save a password in spite of `autocomplete="off"`, but not a one-time code. The rest is for password managers. */
const NEVER_SAVED = {
  autoComplete: 'one-time-code',
  'data-1p-ignore': true,
  'data-bwignore': true,
  'data-lpignore': true,
};

type Added = Schema['AddedSecret'] & { secret: string };

export function AddVersion({ name }: { name: Name }) {
  const t = useMessages(secretMessages);
  const action = useAction();
  const [typedName, setTypedName] = useState('');
  const [value, setValue] = useState('');
  const [verbatim, setVerbatim] = useState(false);
  const [hasPastedLines, setHasPastedLines] = useState(false);
  const [added, setAdded] = useState<Added>();
  const secret = typedName.trim();
  const ready = secret !== '' && value !== '';
  const changeValue = (next: string) => {
    setValue(next);
    setHasPastedLines(false);
  };
  // The browser would join the lines, and nobody could see that.
  const refuseLines = (event: ClipboardEvent) => {
    if (!/[\r\n][^\r\n]/.test(event.clipboardData.getData('text'))) return;
    event.preventDefault();
    setHasPastedLines(true);
  };
  const submit = async () => {
    if (!ready || action.pending) return;
    setAdded(undefined);
    const request = call('POST', 'secret', { query: { ...name, secret }, body: { value, verbatim } });
    const [answer] = (await action.run([request])) ?? [];
    if (!answer) return;
    changeValue('');
    setVerbatim(false);
    setAdded({ ...answer, secret });
  };
  return (
    <form
      aria-label={t.add}
      onSubmit={(event) => {
        event.preventDefault();
        void submit();
      }}
    >
      <div className="columns">
        <TextField label={t.name} mono value={typedName} onChange={setTypedName} />
        <TextField
          label={t.value}
          type="password"
          {...NEVER_SAVED}
          value={value}
          onChange={changeValue}
          onPaste={refuseLines}
          error={hasPastedLines && t.severalLines}
        />
      </div>
      <div className="row">
        <span className="grow">
          <Checkbox label={t.verbatim} value={verbatim} onChange={setVerbatim} />
        </span>
        <Button type="submit" disabled={!ready} pending={action.pending}>
          {t.add}
        </Button>
      </div>
      <ActionError error={action.error} />
      {added && <Outcome name={name} added={added} />}
    </form>
  );
}

function Outcome({ name, added }: { name: Name; added: Added }) {
  const t = useMessages(secretMessages);
  const { secret, version, deniedListeners, deniedCount } = added;
  const unnamed = deniedCount - deniedListeners.length;
  return (
    <Banner tone={deniedCount > 0 ? 'warning' : 'good'}>
      <SafeText>{t.added(`${secret}.${version}`)}</SafeText>
      {deniedCount > 0 && (
        <p>
          <SafeText>{t.denied(deniedCount, `${name.namespace}:${name.group}:secret/${name.name}`)}</SafeText>{' '}
          <SafeText>{deniedListeners.join(', ')}</SafeText> {unnamed > 0 && t.more(unnamed)}
        </p>
      )}
    </Banner>
  );
}
