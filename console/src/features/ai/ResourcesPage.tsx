// The MCP servers, or the agents, of a namespace.

import { Link, useSearch } from '@tanstack/react-router';
import { useState } from 'react';
import { call, type Schema } from '@/api/client';
import { usePagedList } from '@/api/paged-list';
import { useSetParams } from '@/app/url-state';
import { formatNumber, useMessages } from '@/i18n/messages';
import { inNamespace } from '@/live/relevance';
import { useNamespace } from '@/session/namespace';
import { StateBadge, Tag } from '@/ui/Badge';
import { FilterField } from '@/ui/FilterField';
import { ListTable } from '@/ui/ListTable';
import { ConfigurationLink, nameKey } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { Page, Toolbar } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Empty, NoMatch } from '@/ui/states';
import { messages } from './messages';
import type { Kind } from './presence';
import { RESOURCE_POLL_MS } from './presence';
import { type Removal, RemoveDialog, ResourceDrawer } from './ResourceDrawer';

type Summary = Schema['AiResourceSummary'];

export const McpServersPage = () => <ResourcesPage kind="mcp" path="/mcp-servers" />;
export const AgentsPage = () => <ResourcesPage kind="agent" path="/agents" />;

function ResourcesPage({ kind, path }: { kind: Kind; path: '/mcp-servers' | '/agents' }) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const namespace = useNamespace();
  const { text, name, version } = useSearch({ from: path });
  const setParams = useSetParams<Record<'text' | 'name' | 'version', string>>();
  const [removal, setRemoval] = useState<Removal>();
  const list = usePagedList(call('GET', 'ai/resources', { query: { kind, namespace, search: text } }), {
    live: inNamespace(namespace),
    pollMs: RESOURCE_POLL_MS,
  });
  const close = () => setParams({ name: undefined, version: undefined }, 'push');
  const remove = (chosen: Removal) => {
    close();
    setRemoval(chosen);
  };
  const link = (row: Summary) =>
    row.error ? (
      <ConfigurationLink name={row.manifest} bare />
    ) : (
      <>
        <Link to={path} search={{ text, name: row.name }} resetScroll={false}>
          <SafeText limit={200}>{row.name}</SafeText>
        </Link>
        {!row.enabled && <Tag>{t.disabled}</Tag>}
      </>
    );
  const versions = (row: Summary) =>
    row.error ? (
      <StateBadge tone="bad">{t.unreadable}</StateBadge>
    ) : (
      <>
        <SafeText mono>{row.version}</SafeText> {row.versionCount > 1 && <Tag>{t.ofVersions(row.versionCount)}</Tag>}
      </>
    );
  const count = (key: 'toolCount' | 'endpointCount') => (row: Summary) => !row.error && formatNumber(row[key]);
  return (
    <Page title={t[kind].title} namespace={namespace}>
      <Toolbar>
        <FilterField label={common.filterByName} value={text} onChange={(next) => setParams({ text: next })} />
      </Toolbar>
      <ListTable
        label={t[kind].title}
        list={list}
        rowKey={(row) => nameKey(row.manifest)}
        empty={
          text ? (
            <NoMatch onReset={() => setParams({ text: undefined })} />
          ) : (
            <Empty title={t[kind].none}>{t.noneText}</Empty>
          )
        }
        columns={[
          { header: common.name, width: 220, wrap: true, cell: link },
          {
            header: t.description,
            secondary: true,
            cell: (row) => <SafeText>{row.error ?? row.description}</SafeText>,
          },
          { header: t.version, width: 170, cell: versions },
          { header: t.protocol, width: 140, secondary: true, cell: (row) => <SafeText>{row.protocol}</SafeText> },
          { header: t[kind].tools, width: 70, align: 'end', secondary: true, cell: count('toolCount') },
          { header: t.endpoints, width: 100, align: 'end', cell: count('endpointCount') },
        ]}
      />
      {name && (
        <ResourceDrawer key={name} query={{ kind, namespace, name, version }} onRemove={remove} onClose={close} />
      )}
      {removal && <RemoveDialog removal={removal} onClose={() => setRemoval(undefined)} />}
    </Page>
  );
}
