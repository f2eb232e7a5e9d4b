// How much a namespace has of everything. Each number is a link to its list.
import { Link } from '@tanstack/react-router';
import type { ReactNode } from 'react';
import type { Schema } from '@/api/client';
import { formatNumber, useMessages } from '@/i18n/messages';
import { StateBadge } from '@/ui/Badge';
import { overviewMessages } from './messages';

interface Props {
  counts: Schema['OverviewCounts'];
  /** The clients of some node are not counted. */
  isPartial: boolean;
  /** The counts are old, so they do not say that all is well. */
  isStale: boolean;
  /** Services have lately lost instances, which the counts no longer have. */
  hasLosses: boolean;
}

export function Counts({ counts, isPartial, isStale, hasLosses }: Props) {
  const t = useMessages(overviewMessages);
  const { instances, nodes, nodesUp } = counts;
  const tile = (name: keyof typeof t.counts, to: string, value: string, note?: ReactNode) => (
    <Link to={to}>
      <span className="muted">{t.counts[name]}</span>
      <strong>{value}</strong>
      <small className="muted">{note}</small>
    </Link>
  );
  const hidden = instances.disabled + instances.quarantined;
  const health =
    instances.unhealthy > 0 ? (
      <StateBadge tone="bad">{t.notHealthy(instances.unhealthy)}</StateBadge>
    ) : hasLosses ? (
      <StateBadge tone="warning">{t.someLost}</StateBadge>
    ) : hidden > 0 ? (
      t.hidden(hidden)
    ) : (
      instances.total > 0 && !isStale && t.allHealthy
    );
  const atLeast = isPartial ? '≥ ' : '';
  return (
    <div className="counts">
      {tile('services', '/services', formatNumber(counts.services))}
      {tile('instances', '/instances', formatNumber(instances.total), health)}
      {tile(
        'clients',
        '/clients',
        atLeast + formatNumber(counts.clients),
        atLeast + t.subscriptions(counts.subscriptions),
      )}
      {tile('overrides', '/overrides', formatNumber(counts.overrides))}
      {tile('configurations', '/configurations', formatNumber(counts.configurations))}
      {nodes != null &&
        nodesUp != null &&
        tile(
          'nodes',
          '/cluster',
          `${isStale ? '?' : nodesUp} / ${nodes}`,
          nodesUp < nodes ? <StateBadge tone="bad">{t.away(nodes - nodesUp)}</StateBadge> : !isStale && t.allUp,
        )}
    </div>
  );
}
