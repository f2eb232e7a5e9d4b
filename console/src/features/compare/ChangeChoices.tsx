// One box for each key or line that can be taken over.

import { Value } from '@/features/configuration/keys/ChangedKeys';
import { KeyLabel } from '@/features/configuration/keys/KeyLabel';
import { keyMessages } from '@/features/configuration/keys/messages';
import { useMessages } from '@/i18n/messages';
import { choicesOf, Segmented } from '@/ui/fields';
import { commonMessages } from '@/ui/messages';
import { SafeText } from '@/ui/SafeText';
import { Banner, ErrorNotice } from '@/ui/states';
import { Table } from '@/ui/Table';
import { messages } from './messages';
import type { useChoices } from './use-choices';

export function ChangeChoices(props: ReturnType<typeof useChoices>) {
  const { unit, choices, chosen } = props;
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const keys = useMessages(keyMessages);
  const count = choices.filter(({ id }) => chosen.has(id)).length;
  return (
    <div className="change-choices">
      <div className="row">
        <h3>{t.changes}</h3>
        <span className="grow muted">
          {count === 0 ? t.noneChosen : common.selected(count)}
          {props.unlisted > 0 && ` · ${t.firstShown(choices.length)}`}
        </span>
        {props.mayChooseUnit && (
          <Segmented inline label={t.unit} choices={choicesOf(t.units)} value={unit} onChange={props.setUnit} />
        )}
      </div>
      {props.obstacle && <p className="muted">{keys.onlyLines(keys.obstacles[props.obstacle])}</p>}
      <ErrorNotice error={props.error} onRetry={props.retry} />
      {choices.length > 0 && (
        <Table
          wrap
          label={t.changes}
          rows={choices}
          rowKey={({ id }) => id}
          selection={{ keys: chosen, onChange: props.setChosen }}
          columns={[
            {
              header: t.key,
              cell: ({ label, place }) => (
                <>
                  <SafeText mono={unit === 'key'}>{label}</SafeText> <KeyLabel {...place} />
                </>
              ),
            },
            { header: t.now, cell: ({ before, after }) => <Value value={before} other={after} /> },
            { header: t.afterwards, cell: ({ before, after }) => <Value value={after} other={before} /> },
          ]}
        />
      )}
      {props.isEntangled && <Banner tone="warning">{t.entangled}</Banner>}
    </div>
  );
}
