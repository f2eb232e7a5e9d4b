// The differences of a comparison: a row for each configuration, and below it one for each key or line.

import { Link } from '@tanstack/react-router';
import { ArrowLeft, ArrowRight } from 'lucide-react';
import { type ReactNode, useMemo } from 'react';
import type { Schema } from '@/api/client';
import { MAX_ROWS, type PagedList } from '@/api/paged-list';
import { type Name, NO_VERSION } from '@/features/configuration/data';
import { Value } from '@/features/configuration/keys/ChangedKeys';
import { KeyLabel } from '@/features/configuration/keys/KeyLabel';
import { keyMessages } from '@/features/configuration/keys/messages';
import { useMessages } from '@/i18n/messages';
import { useNamespaceName } from '@/session/namespace';
import { useNeeds } from '@/session/session';
import { visible } from '@/text/visible';
import { StateBadge } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { ListTable } from '@/ui/ListTable';
import { nameKey, nameOf } from '@/ui/links';
import { useIsNarrow } from '@/ui/narrow';
import { SafeText } from '@/ui/SafeText';
import { messages } from './messages';

type Comparison = Schema['Comparison'];
type Side = 'left' | 'right';

export interface TakeOver {
  source: Name;
  target: Name;
  mayWrite: boolean;
}

interface Row {
  key: string;
  comparison: Comparison;
  /** Absent in the row of the configuration itself. */
  difference?: Schema['Difference'] & Schema['DifferenceLabel'];
}

interface Props {
  list: PagedList<Comparison>;
  empty: ReactNode;
  onTakeOver: (takeOver: TakeOver) => void;
}

function rowsOf(comparison: Comparison): Row[] {
  const key = nameKey(comparison.left);
  return [
    { key, comparison },
    ...comparison.differences.map((difference, index) => ({
      key: `${key} ${index}`,
      comparison,
      difference: { ...difference, ...comparison.labels?.[index] },
    })),
  ];
}

/** The first part of its name in which a side differs from the other one. */
function useSideLabel(): (comparison: Comparison, side: Side) => string {
  const namespaceName = useNamespaceName();
  return ({ left, right }, side) => {
    const own = side === 'left' ? left : right;
    if (left.namespace !== right.namespace) return namespaceName(own.namespace);
    return left.name === right.name ? own.group : own.name;
  };
}

export function DifferenceTable({ list, empty, onTakeOver }: Props) {
  const t = useMessages(messages);
  const sideLabel = useSideLabel();
  const rows = useMemo(() => list.data?.flatMap(rowsOf), [list.data]);
  const isFull = (rows?.length ?? 0) > MAX_ROWS;
  const first = list.data?.[0];
  const width = useIsNarrow() ? 120 : undefined;
  const column = (side: Side) => ({
    // Two namespaces may have one name, and the table tells its columns apart by their headers.
    header: `${first ? visible(sideLabel(first, side)) : ''}${side === 'right' ? ' ' : ''}`,
    width,
    cell: ({ comparison, difference }: Row) =>
      difference ? (
        <Value value={difference[side]} other={difference[side === 'left' ? 'right' : 'left']} />
      ) : (
        <SideCell comparison={comparison} side={side} onTakeOver={onTakeOver} />
      ),
  });
  return (
    <ListTable
      wrap
      label={t.differences}
      list={{
        ...list,
        data: isFull ? rows?.slice(0, MAX_ROWS) : rows,
        total: undefined,
        isFull,
        loadMore: isFull ? undefined : list.loadMore,
      }}
      rowKey={(row) => row.key}
      empty={empty}
      columns={[
        { header: t.key, width, cell: (row) => <KeyCell {...row} key={row.key} /> },
        column('left'),
        column('right'),
      ]}
    />
  );
}

function KeyCell({ comparison, difference }: Omit<Row, 'key'>) {
  const [t, keys] = [useMessages(messages), useMessages(keyMessages)];
  if (difference) {
    const line = difference.leftLine ?? difference.rightLine ?? 0;
    return (
      <div className="compared-key">
        {difference.path == null ? (
          <span className="muted">{t.line(line)}</span>
        ) : (
          <SafeText mono limit={300}>
            {difference.path}
          </SafeText>
        )}{' '}
        <KeyLabel label={difference.label} cause={difference.cause} />
      </div>
    );
  }
  const { left, result, by, differenceCount, differences, obstacle } = comparison;
  const remarks = [
    left.group,
    result === 'equivalent' && t.equivalent,
    result === 'different' && (by === 'nothing' ? t.unreadable : t.count(differenceCount)),
    differenceCount > differences.length && t.firstShown(differences.length),
    obstacle && obstacle !== 'format' && keys.onlyLines(keys.obstacles[obstacle]),
  ];
  return (
    <div className="compared-name">
      <strong>
        <SafeText>{left.name}</SafeText>
      </strong>
      <small className="muted">
        <SafeText>{remarks.filter(Boolean).join(' · ')}</SafeText>
      </small>
    </div>
  );
}

function SideCell({
  comparison,
  side,
  onTakeOver,
}: { comparison: Comparison; side: Side } & Pick<Props, 'onTakeOver'>) {
  const t = useMessages(messages);
  const needs = useNeeds();
  const sideLabel = useSideLabel();
  const [own, other] = side === 'left' ? [comparison.left, comparison.right] : [comparison.right, comparison.left];
  const isEncrypted = comparison.result === 'different' && comparison.by === 'nothing';
  return (
    <div className="compared-side">
      {own.version === NO_VERSION ? (
        <StateBadge tone="warning">{t.missing}</StateBadge>
      ) : (
        <Link to="/configuration" search={nameOf(own)}>
          {t.version(own.version)}
        </Link>
      )}
      {other.version !== NO_VERSION && !isEncrypted && (
        <Button
          small
          icon={side === 'left' ? ArrowLeft : ArrowRight}
          label={visible(t.takeInto(sideLabel(comparison, side)))}
          needs={needs.propose(own.may, own.namespace)}
          onPress={() => onTakeOver({ source: nameOf(other), target: nameOf(own), mayWrite: own.may.write })}
        >
          {t.takeOver}
        </Button>
      )}
    </div>
  );
}
