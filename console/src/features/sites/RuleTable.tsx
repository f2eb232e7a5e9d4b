// All fallback rules.
import type { ReactNode } from 'react';
import { call, type Schema } from '@/api/client';
import { type PagedList, usePagedList } from '@/api/paged-list';
import { labelOf, placeOf } from '@/features/fallbacks/rules';
import { formatNumber, useMessages } from '@/i18n/messages';
import { useNamespaceName } from '@/session/namespace';
import { StateBadge } from '@/ui/Badge';
import { ListTable } from '@/ui/ListTable';
import { commonMessages } from '@/ui/messages';
import { NamespaceTag } from '@/ui/NamespaceTag';
import { Section } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { siteMessages } from './messages';
import { POLLED } from './polling';

export function useRules(): PagedList<Schema['Fallback']> {
  return usePagedList(call('GET', 'fallbacks'), POLLED);
}

export function RuleTable({ sites }: { sites: Schema['Site'][] }): ReactNode {
  const t = useMessages(siteMessages);
  const common = useMessages(commonMessages);
  const nameOf = useNamespaceName();
  const named = (source: Schema['FallbackSource']): string =>
    placeOf({ ...source, namespace: nameOf(source.namespace) });
  const isKnown = ({ site, namespace }: Schema['FallbackSource']): boolean =>
    !site || sites.some(({ name, namespaces }) => name === site && namespaces.includes(namespace));
  return (
    <Section title={t.rules}>
      <ListTable
        wrap
        label={t.rules}
        list={useRules()}
        rowKey={labelOf}
        empty={<p className="muted">{t.noRule}</p>}
        columns={[
          { header: common.namespace, cell: (rule) => <NamespaceTag namespace={rule.namespace} /> },
          { header: common.group, cell: (rule) => <SafeText>{rule.group ?? '*'}</SafeText> },
          { header: common.service, cell: (rule) => <SafeText>{rule.service ?? '*'}</SafeText> },
          {
            header: t.sources,
            cell: ({ sources }) => (
              <>
                <SafeText>{sources.map(named).join(', ') || t.noSource}</SafeText>{' '}
                {!sources.every(isKnown) && <StateBadge tone="bad">{t.unknownSite}</StateBadge>}
              </>
            ),
          },
          {
            header: t.minInstances,
            width: 160,
            align: 'end',
            secondary: true,
            cell: (rule) => rule.sources.length > 0 && formatNumber(rule.minInstances),
          },
        ]}
      />
    </Section>
  );
}
