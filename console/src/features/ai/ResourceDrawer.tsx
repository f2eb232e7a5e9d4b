// One version of an MCP server or an agent, with its endpoints and its tools or skills; and its removal.

import { Trash2 } from 'lucide-react';
import { useState } from 'react';
import { call, type QueryOf, type Schema, sendOptional } from '@/api/client';
import { useApi } from '@/api/query';
import { useSetParams } from '@/app/url-state';
import { useMessages } from '@/i18n/messages';
import { inNamespace } from '@/live/relevance';
import { useNeeds } from '@/session/session';
import { ActionDialog } from '@/ui/ActionDialog';
import { Tag } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { CopyButton } from '@/ui/copy';
import { Drawer } from '@/ui/Dialog';
import { choicesOf, Segmented, SelectField } from '@/ui/fields';
import { ConfigurationLink, nameKey, ServiceLink } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { Facts, Section, Toolbar } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { useShown } from '@/ui/shown';
import { Empty, Loaded } from '@/ui/states';
import { Table } from '@/ui/Table';
import { Time } from '@/ui/Time';
import { messages } from './messages';
import type { Kind } from './presence';
import { RESOURCE_POLL_MS } from './presence';

type Query = QueryOf<'ai/resource'> & { kind: Kind; namespace: string };

export interface Removal {
  query: Query;
  versionCount: number;
}

interface Props {
  query: Query;
  onRemove: (removal: Removal) => void;
  onClose: () => void;
}

export function ResourceDrawer({ query, onRemove, onClose }: Props) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const needs = useNeeds();
  const setParams = useSetParams<{ version: string }>();
  const { namespace } = query;
  const found = useApi(call('GET', 'ai/resource', { query }), {
    live: inNamespace(namespace),
    pollMs: RESOURCE_POLL_MS,
    keepPrevious: true,
  });
  return (
    <Drawer title={<SafeText limit={200}>{query.name}</SafeText>} namespace={namespace} onClose={onClose}>
      <Loaded query={found}>
        {(resource) => {
          const { version, versionCount, may } = resource.summary;
          const choices = resource.versions.toReversed().map((each) => ({
            value: each.version,
            label: each.latest ? `${each.version} · ${t.latest}` : each.version,
          }));
          return (
            <>
              <Toolbar>
                <SelectField
                  inline
                  label={t.version}
                  choices={choices}
                  value={version}
                  onChange={(next) => setParams({ version: next })}
                />
                <span className="grow" />
                <Button
                  icon={Trash2}
                  needs={needs.write(may, namespace)}
                  onPress={() => onRemove({ query: { ...query, version }, versionCount })}
                >
                  {common.remove}
                </Button>
              </Toolbar>
              <Details resource={resource} kind={query.kind} />
            </>
          );
        }}
      </Loaded>
    </Drawer>
  );
}

function Details({ resource, kind }: { resource: Schema['AiResource']; kind: Kind }) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const { summary, versions, tools, endpoints, services, configurations } = resource;
  const released = versions.find(({ version }) => version === summary.version)?.released;
  return (
    <>
      <Facts
        facts={[
          summary.description !== '' && [
            t.description,
            <SafeText key="text" multiline>
              {summary.description}
            </SafeText>,
          ],
          !summary.enabled && [common.state, t.disabled],
          [t.protocol, <SafeText key="protocol">{summary.protocol}</SafeText>],
          Boolean(released) && [t.released, <Time key="time" exact value={released} />],
          services.length > 0 && [
            common.service,
            services.map((name) => (
              <p key={nameKey(name)}>
                <ServiceLink name={name} bare />
              </p>
            )),
          ],
          [
            t.storedIn,
            configurations.map((name) => (
              <p key={nameKey(name)}>
                <ConfigurationLink name={name} bare />
              </p>
            )),
          ],
        ]}
      />
      <Section title={t.endpoints}>
        {endpoints.length === 0 && <Empty title={t.nothing} />}
        {[...new Set(endpoints)].map((url) => (
          <p key={url}>
            <SafeText mono>{url}</SafeText> <CopyButton text={url} />
          </p>
        ))}
      </Section>
      <Section title={t[kind].tools}>
        {tools.length === 0 ? (
          <Empty title={t.nothing} />
        ) : (
          <Table
            wrap
            label={t[kind].tools}
            rows={tools.map((tool, place) => ({ ...tool, place }))}
            rowKey={({ place }) => String(place)}
            columns={[
              {
                header: common.name,
                width: 180,
                cell: (tool) => (
                  <>
                    <SafeText mono limit={200}>
                      {tool.name}
                    </SafeText>{' '}
                    {!tool.enabled && <Tag>{t.disabled}</Tag>}
                  </>
                ),
              },
              { header: t.description, cell: (tool) => <SafeText multiline>{tool.description}</SafeText> },
            ]}
          />
        )}
      </Section>
    </>
  );
}

export function RemoveDialog({ removal, onClose }: { removal: Removal; onClose: () => void }) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const { query } = removal;
  const [versionCount, shown] = useShown(removal.versionCount, {
    read: async () => (await sendOptional(call('GET', 'ai/resource', { query })))?.summary.versionCount,
    facts: (count) => [[t.versions, count]],
    checksFirst: true,
  });
  const [extent, setExtent] = useState<'one' | 'all'>('one');
  const version = extent === 'one' ? query.version : undefined;
  const what = [query.name, version].filter(Boolean).join(' ');
  return (
    <ActionDialog
      danger
      title={<SafeText>{t.removeNamed(what)}</SafeText>}
      namespace={query.namespace}
      calls={[call('DELETE', 'ai/resource', { query: { ...query, version } })]}
      shown={shown}
      typedCount={extent === 'all' ? versionCount : 1}
      confirm={common.remove}
      done={t.removed(what)}
      onClose={onClose}
    >
      {versionCount > 1 && (
        <Segmented
          label={t.extent}
          choices={choicesOf({ one: t.oneVersion, all: t.allVersions })}
          value={extent}
          onChange={setExtent}
        />
      )}
      <p>{t.removeText}</p>
    </ActionDialog>
  );
}
