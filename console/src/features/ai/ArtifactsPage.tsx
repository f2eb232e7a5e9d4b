// The prompts, or the skills, of a namespace.

import { Link, useSearch } from '@tanstack/react-router';
import type { ReactNode } from 'react';
import { call, type Schema } from '@/api/client';
import { usePagedList } from '@/api/paged-list';
import { useSetParams } from '@/app/url-state';
import { useMessages } from '@/i18n/messages';
import { inNamespace } from '@/live/relevance';
import { useNamespace } from '@/session/namespace';
import { Tag } from '@/ui/Badge';
import { FilterField } from '@/ui/FilterField';
import { ListTable } from '@/ui/ListTable';
import { commonMessages } from '@/ui/messages';
import { Page, Toolbar } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Empty, NoMatch } from '@/ui/states';
import { Time } from '@/ui/Time';
import { ArtifactDrawer } from './ArtifactDrawer';
import { messages } from './messages';
import type { ArtifactKind } from './presence';

type Summary = Schema['ArtifactSummary'];

export const PromptsPage = (): ReactNode => <ArtifactsPage kind="prompt" path="/prompts" />;
export const SkillsPage = (): ReactNode => <ArtifactsPage kind="skill" path="/skills" />;

function ArtifactsPage({ kind, path }: { kind: ArtifactKind; path: '/prompts' | '/skills' }): ReactNode {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const namespace = useNamespace();
  const { text, name, version } = useSearch({ from: path });
  const setParams = useSetParams<Record<'text' | 'name' | 'version', string>>();
  const list = usePagedList(call('GET', 'ai/artifacts', { query: { kind, namespace, search: text } }), {
    live: inNamespace(namespace),
  });
  const link = (row: Summary) => (
    <>
      <Link to={path} search={{ text, name: row.name }} resetScroll={false}>
        <SafeText>{row.name}</SafeText>
      </Link>{' '}
      {!row.enabled && <Tag>{t.statuses.offline}</Tag>}
    </>
  );
  const versions = (row: Summary) => (
    <>
      <SafeText mono>{row.labels.latest}</SafeText>{' '}
      {row.draft && (
        <Tag>
          <SafeText>{`${t.statuses.draft} ${row.draft}`}</SafeText>
        </Tag>
      )}{' '}
      {row.versionCount > 1 && <Tag>{t.ofVersions(row.versionCount)}</Tag>}
    </>
  );
  const labels = (row: Summary) => {
    const own = Object.entries(row.labels).filter(([label]) => label !== 'latest');
    return <SafeText mono>{own.map((pair) => pair.join('=')).join(' ')}</SafeText>;
  };
  return (
    <Page title={t[kind].title} namespace={namespace}>
      <Toolbar>
        <FilterField label={common.filterByName} value={text} onChange={(next) => setParams({ text: next })} />
      </Toolbar>
      <ListTable
        label={t[kind].title}
        list={list}
        rowKey={(row) => row.name}
        empty={
          text ? (
            <NoMatch onReset={() => setParams({ text: undefined })} />
          ) : (
            <Empty title={t[kind].none}>{t.noneText}</Empty>
          )
        }
        columns={[
          { header: common.name, width: 220, wrap: true, cell: link },
          { header: t.description, secondary: true, cell: (row) => <SafeText>{row.description}</SafeText> },
          { header: t.version, width: 260, wrap: true, cell: versions },
          { header: t.labels, width: 200, secondary: true, cell: labels },
          { header: t.changed, width: 130, secondary: true, cell: (row) => <Time value={row.modified} /> },
        ]}
      />
      {name && (
        <ArtifactDrawer
          key={name}
          query={{ kind, namespace, name, version }}
          onClose={() => setParams({ name: undefined, version: undefined }, 'push')}
        />
      )}
    </Page>
  );
}
