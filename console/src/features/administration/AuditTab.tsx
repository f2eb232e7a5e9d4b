// The audit logs of all members.

import { Link } from '@tanstack/react-router';
import { ScrollText } from 'lucide-react';
import { useMemo } from 'react';
import { call, type Schema } from '@/api/client';
import { fetchAll, usePagedList } from '@/api/paged-list';
import { keyIn } from '@/app/url-state';
import { useMessages } from '@/i18n/messages';
import { useNamespaceName, useNamespaces } from '@/session/namespace';
import { Tag } from '@/ui/Badge';
import { CsvButton } from '@/ui/download';
import { FilterField } from '@/ui/FilterField';
import { choicesOf, SelectField } from '@/ui/fields';
import { ListTable } from '@/ui/ListTable';
import { commonMessages } from '@/ui/messages';
import { useIsNarrow } from '@/ui/narrow';
import { SafeText } from '@/ui/SafeText';
import { Empty, NoMatch } from '@/ui/states';
import { Time } from '@/ui/Time';
import { TimeField, toTime } from '@/ui/TimeField';
import { AuditDrawer, VerdictBadge } from './AuditDrawer';
import { messages } from './messages';
import { useAdministrationParams } from './url';

type Entry = Schema['AuditEntry'];

const NO_FILTERS = {
  text: undefined,
  who: undefined,
  inNamespace: undefined,
  verdict: undefined,
  since: undefined,
  until: undefined,
};
const CSV_FIELDS = ['time', 'node', 'who', 'from', 'call', 'subject', 'verdict', 'reason', 'repetitions'] as const;
const CSV_COLUMNS = {
  ...Object.fromEntries(CSV_FIELDS.map((field) => [field, (entry: Entry) => entry[field]])),
  parameters: (entry: Entry) => JSON.stringify(entry.parameters),
  changes: (entry: Entry) => JSON.stringify(entry.changes),
};

export function AuditTab() {
  const t = useMessages(messages);
  const [params, setParams] = useAdministrationParams();
  const common = useMessages(commonMessages);
  const { text, who, inNamespace } = params;
  // It is typed, since an auditor cannot list namespaces, and the log also has removed ones.
  const typed = inNamespace?.trim() || undefined;
  const known = useNamespaces().data ?? [];
  const named = known.find(({ id }) => id === typed) ?? known.find(({ name }) => name === typed);
  const nameOf = useNamespaceName();
  const isNarrow = useIsNarrow();
  const query = {
    text,
    who,
    namespace: named?.id ?? typed,
    verdict: keyIn(params.verdict, t.verdicts),
    since: toTime(params.since),
    until: toTime(params.until),
  };
  const request = call('GET', 'audit', { query });
  const list = usePagedList(request, { live: false, pollMs: 5_000 });
  const rows = useMemo(() => list.data && withKeys(list.data), [list.data]);
  const opened = rows?.find((row) => row.key === params.entry);
  const timeField = (name: 'since' | 'until') => (
    <TimeField label={t[name]} value={params[name]} onChange={(value) => setParams({ [name]: value })} />
  );
  return (
    <>
      <div className="toolbar audit-filters">
        <FilterField label={t.search} value={text} onChange={(next) => setParams({ text: next })} />
        <FilterField label={t.who} value={who} onChange={(next) => setParams({ who: next })} />
        <FilterField
          label={common.namespace}
          value={inNamespace}
          onChange={(next) => setParams({ inNamespace: next })}
        />
        <SelectField
          inline
          label={t.outcome}
          choices={choicesOf(t.verdicts, t.allOutcomes)}
          value={query.verdict ?? ''}
          onChange={(verdict) => setParams({ verdict })}
        />
        {timeField('since')}
        {timeField('until')}
        <CsvButton name="audit" rows={() => fetchAll(request)} columns={CSV_COLUMNS} />
      </div>
      <ListTable
        label={t.tabs.audit}
        list={{ ...list, data: rows }}
        rowKey={(row) => row.key}
        empty={
          Object.values(query).some(Boolean) ? (
            <NoMatch onReset={() => setParams(NO_FILTERS)} />
          ) : (
            <Empty icon={ScrollText} title={t.noAudit}>
              {t.noAuditText}
            </Empty>
          )
        }
        columns={[
          {
            header: t.time,
            width: 236,
            cell: (row) => (
              <Link to="/administration" search={{ ...params, entry: row.key }} resetScroll={false}>
                <Time exact={!isNarrow} value={row.time} />
              </Link>
            ),
          },
          { header: t.who, width: 150, secondary: true, cell: (row) => <SafeText>{row.who}</SafeText> },
          {
            header: t.call,
            cell: (row) => (
              <>
                <SafeText mono>{row.call}</SafeText> {row.parameters.dryRun === 'true' && <Tag>{t.dryRun}</Tag>}
              </>
            ),
          },
          {
            header: t.subject,
            wrap: true,
            secondary: true,
            cell: (row) => (
              <SafeText mono limit={300}>
                {subjectOf(row, nameOf)}
              </SafeText>
            ),
          },
          { header: t.outcome, width: 130, cell: (row) => <VerdictBadge entry={row} /> },
        ]}
      />
      {opened && <AuditDrawer entry={opened} onClose={() => setParams({ entry: undefined }, 'push')} />}
    </>
  );
}

/** The subjects `users` and `cluster` say which permission a change needs. Only a parameter names its object. */
function subjectOf({ call, subject, parameters }: Entry, nameOf: (id: string) => string): string {
  if (call.endsWith('/v1/drain') && parameters.namespace) return `namespace: ${nameOf(parameters.namespace)}`;
  const name = subject === 'users' && (parameters.name ?? parameters.username ?? parameters.role);
  return name ? `${call.endsWith('/v1/site') ? 'site' : subject}: ${name}` : subject;
}

/** Entries have no id, and a node may write several in one millisecond. */
function withKeys(entries: Entry[]): (Entry & { key: string })[] {
  const seen = new Map<string, number>();
  return entries.map((entry) => {
    const moment = `${entry.time}_${entry.node}`;
    const number = (seen.get(moment) ?? 0) + 1;
    seen.set(moment, number);
    return { ...entry, key: `${moment}_${number}` };
  });
}
