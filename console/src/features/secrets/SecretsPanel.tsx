// Beside the editor: the versions of the configuration's secrets. No response has a value, so none is shown.
import { KeyRound, TextCursorInput } from 'lucide-react';
import type { Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { StateBadge, type Tone } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { ListTable } from '@/ui/ListTable';
import { commonMessages } from '@/ui/messages';
import { SafeText } from '@/ui/SafeText';
import { Empty } from '@/ui/states';
import { Time } from '@/ui/Time';
import { AddVersion } from './AddVersion';
import { secretMessages } from './messages';
import type { Secrets } from './use-secrets';
import './secrets.css';

const TONES: Record<Schema['SecretState'], Tone> = { usable: 'good', undecryptable: 'bad', destroyed: 'neutral' };

const labelOf = ({ secret, version }: Schema['SecretVersion']) => `${secret}.${version}`;

export function SecretsToggle({ secrets }: { secrets: Secrets }) {
  const t = useMessages(secretMessages);
  if (!secrets.isOffered) return null;
  return (
    <button type="button" className="secrets-toggle" aria-expanded={secrets.isOpen} onClick={secrets.toggle}>
      <KeyRound aria-hidden />
      {t.secrets}
    </button>
  );
}

interface Props {
  secrets: Secrets;
  /** Puts a reference at the cursor. None while the content is read-only. */
  onInsert: ((reference: string) => void) | undefined;
}

export function SecretsPanel({ secrets: { name, list, mayAdd }, onInsert }: Props) {
  const t = useMessages(secretMessages);
  const common = useMessages(commonMessages);
  return (
    <section className="secrets" aria-label={t.secrets}>
      {mayAdd && <AddVersion name={name} />}
      <ListTable
        wrap
        label={t.versions}
        list={list}
        rowKey={labelOf}
        empty={<Empty title={t.none}>{t.noneText}</Empty>}
        columns={[
          {
            header: t.version,
            cell: (row) => (
              <div className="secret-facts">
                <SafeText mono>{labelOf(row)}</SafeText>
                <small className="muted">
                  <SafeText limit={60}>{row.author ?? t.anonymous}</SafeText> · <Time value={row.time} />
                  {row.class && ` · ${t.classes[row.class]}`}
                </small>
              </div>
            ),
          },
          {
            header: common.state,
            cell: (row) => (
              <div className="secret-facts">
                <StateBadge tone={TONES[row.state]}>{t.states[row.state]}</StateBadge>
                <small className="muted">{row.usedBy.length > 0 ? t.usedBy(row.usedBy.join(', ')) : t.unused}</small>
              </div>
            ),
          },
          onInsert !== undefined && {
            header: t.reference,
            width: 104,
            cell: (row) => (
              <Button
                small
                icon={TextCursorInput}
                label={t.insertVersion(labelOf(row))}
                disabled={row.state === 'destroyed'}
                onPress={() => onInsert(row.reference)}
              >
                {t.insert}
              </Button>
            ),
          },
        ]}
      />
      {!onInsert && <small className="muted">{t.editToInsert}</small>}
    </section>
  );
}
