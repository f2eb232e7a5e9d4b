// What keeps Nacos from being switched off, and warnings, each with what to do.

import { useState } from 'react';
import { call, type Schema } from '@/api/client';
import { formatNumber, useMessages } from '@/i18n/messages';
import { ActionDialog } from '@/ui/ActionDialog';
import { StateBadge } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { SafeText } from '@/ui/SafeText';
import { Empty } from '@/ui/states';
import { messages } from './messages';

const isHeld = (kind: Schema['BridgeFindingKind']) => kind === 'heldRemovals' || kind === 'heldChanges';

export function Findings({ status: { findings } }: { status: Schema['BridgeStatus'] }) {
  const t = useMessages(messages);
  const [pruning, setPruning] = useState<number>();
  const held = findings.reduce((sum, { kind, count }) => sum + (isHeld(kind) ? count : 0), 0);
  return (
    <>
      {findings.length === 0 && <Empty title={t.noFindings} />}
      {findings.map(({ kind, blocks, count, items }) => (
        <section key={kind} className="card finding">
          <div className="row">
            <h2>{t.findings[kind][0]}</h2>
            <span className="count">{formatNumber(count)}</span>
            <span className="grow" />
            {isHeld(kind) && (
              <Button small onPress={() => setPruning(held)}>
                {t.prune}
              </Button>
            )}
            <StateBadge tone={blocks ? 'bad' : 'warning'}>{blocks ? t.blocks : t.warning}</StateBadge>
          </div>
          <p className="muted">{t.findings[kind][1]}</p>
          <ul>
            {[...new Set(items)].map((item) => (
              <li key={item}>
                <SafeText mono>{item}</SafeText>
              </li>
            ))}
            {count > items.length && <li className="muted">{t.andMore(count - items.length)}</li>}
          </ul>
        </section>
      ))}
      {pruning !== undefined && (
        <ActionDialog
          danger
          title={t.prune}
          calls={[call('POST', 'bridge/prune')]}
          typedCount={pruning}
          confirm={t.accept}
          done={t.pruned}
          onClose={() => setPruning(undefined)}
        >
          <p>{t.pruneText(pruning)}</p>
        </ActionDialog>
      )}
    </>
  );
}
