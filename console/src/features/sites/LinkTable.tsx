// What each node has of each namespace of a site.
import type { ReactNode } from 'react';
import type { Schema } from '@/api/client';
import { formatNumber, language, useMessages } from '@/i18n/messages';
import { formatDuration } from '@/i18n/time';
import { useNamespaceName } from '@/session/namespace';
import { StateBadge } from '@/ui/Badge';
import { commonMessages } from '@/ui/messages';
import { Section } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import { Table } from '@/ui/Table';
import { siteMessages } from './messages';

const TONES = { current: 'good', stale: 'warning', missing: 'bad' } as const;

export function LinkState({ state }: { state: Schema['SiteState'] }): ReactNode {
  return <StateBadge tone={TONES[state]}>{useMessages(siteMessages).states[state]}</StateBadge>;
}

export function LinkTable({ sites }: { sites: Schema['Site'][] }): ReactNode {
  const t = useMessages(siteMessages);
  const common = useMessages(commonMessages);
  const nameOf = useNamespaceName();
  const rows = sites.flatMap(({ name, lists }) =>
    lists.map((row) => ({ ...row, site: name, source: `${nameOf(row.namespace)}@${name}` })),
  );
  if (rows.length === 0) return null;
  // Nodes normally say the same, so each text stands once.
  const remarks = rows.flatMap(({ source, lastError, skipped, skippedCount }) => [
    ...(lastError ? [t.error(source, lastError)] : []),
    ...(skippedCount > 0 ? [t.skipped(source, skippedCount, skipped.join('; '))] : []),
  ]);
  return (
    <Section title={t.links}>
      {[...new Set(remarks)].map((remark) => (
        <Banner key={remark} tone="warning">
          <SafeText>{remark}</SafeText>
        </Banner>
      ))}
      <Table
        wrap
        label={t.links}
        rows={rows}
        rowKey={(row) => `${row.namespace}@${row.site} ${row.node}`}
        columns={[
          { header: t.source, cell: (row) => <SafeText>{row.source}</SafeText> },
          { header: common.node, cell: (row) => <SafeText mono>{row.node}</SafeText> },
          { header: common.state, width: 110, cell: (row) => <LinkState state={row.state} /> },
          {
            header: t.age,
            width: 110,
            secondary: true,
            cell: ({ ageSeconds }) => (ageSeconds == null ? '–' : formatDuration(ageSeconds, language.get())),
          },
          { header: t.instances, width: 90, align: 'end', secondary: true, cell: (row) => formatNumber(row.instances) },
        ]}
      />
    </Section>
  );
}
