// The history of a configuration: its versions, the diff of any two, and the rollback.
import { Link } from '@tanstack/react-router';
import { History, Undo2 } from 'lucide-react';
import { useState } from 'react';
import { call, type Schema } from '@/api/client';
import { usePagedList } from '@/api/paged-list';
import { useMessages } from '@/i18n/messages';
import { formatExact } from '@/i18n/time';
import { StateBadge, Tag } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { SelectField } from '@/ui/fields';
import { ListTable } from '@/ui/ListTable';
import { Toolbar } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Empty, Loaded } from '@/ui/states';
import { eventsOf, NO_RELEASE, NO_VERSION, type Release, useVersion } from './data';
import { DiffView } from './editor/DiffView';
import { messages } from './messages';
import { RollbackReview } from './review/RollbackReview';
import { useConfigurationParams } from './url';
import type { Workbench } from './use-workbench';

type Version = Schema['ConfigurationVersion'];

export function VersionsTab({ bench }: { bench: Workbench }) {
  const t = useMessages(messages);
  const [params] = useConfigurationParams();
  const list = usePagedList(call('GET', 'configuration/versions', { query: bench.name }), {
    live: eventsOf(bench.name),
  });
  const versions = list.data ?? [];
  const chosen = params.version ?? versions.find(({ change }) => change !== 'removed')?.version;
  const cell = (row: Version) => (
    <div className="version" data-chosen={row.version === chosen}>
      <div className="row">
        <Link to="/configuration" search={{ ...params, version: row.version, against: undefined }} resetScroll={false}>
          {formatExact(new Date(row.time))} <small title={t.versionsJump}>{t.version(row.version)}</small>
        </Link>
        {row.current && <StateBadge tone="good">{t.current}</StateBadge>}
        {row.change !== 'changed' && <Tag>{t.changes[row.change]}</Tag>}
      </div>
      {row.note && <SafeText limit={200}>{row.note}</SafeText>}
      <small className="muted">
        <SafeText limit={120}>{row.author ?? t.anonymous}</SafeText>
        {row.authorIp && (
          <>
            {' '}
            · <SafeText limit={60}>{row.authorIp}</SafeText>
          </>
        )}
      </small>
    </div>
  );
  const table = (
    <ListTable
      wrap
      label={t.tabs.versions}
      list={list}
      rowKey={(row) => row.version}
      columns={[{ header: t.tabs.versions, cell }]}
      empty={<Empty icon={History} title={t.noVersions} />}
    />
  );
  if (!chosen || versions.length === 0) return table;
  return (
    <div className="versions fill">
      <div className="versions-list">{table}</div>
      <VersionDiff bench={bench} versions={versions} chosen={chosen} />
    </div>
  );
}

function VersionDiff({ bench, versions, chosen }: { bench: Workbench; versions: Version[]; chosen: string }) {
  const t = useMessages(messages);
  const [params, setParams] = useConfigurationParams();
  const [former, setFormer] = useState<Release>();
  const { name, format, needs } = bench;
  const current = bench.configuration ?? NO_RELEASE;
  const against =
    params.against ?? versions[versions.findIndex(({ version }) => version === chosen) + 1]?.version ?? NO_VERSION;
  const withContent = (wanted: string) =>
    versions.find(({ version }) => version === wanted)?.change === 'removed' ? NO_VERSION : wanted;
  const after = useVersion(name, withContent(chosen));
  const before = useVersion(name, withContent(against));
  const others = versions.filter(({ version }) => version !== chosen);
  const choices = [
    ...others.map(({ version, time }) => ({
      value: version,
      label: `${formatExact(new Date(time))} · ${t.version(version)}`,
    })),
    { value: NO_VERSION, label: t.nothing },
  ];
  const side = (version: string, { content }: Release) => ({
    label: version === NO_VERSION ? t.nothing : t.version(version),
    content,
  });
  return (
    <div className="tab-panel">
      <Toolbar>
        <h2>{t.version(chosen)}</h2>
        <SelectField
          inline
          label={t.comparedWith}
          choices={choices}
          value={against}
          onChange={(next) => setParams({ version: chosen, against: next })}
        />
        <span className="grow" />
        {withContent(chosen) !== NO_VERSION && chosen !== current.version && (
          <Button icon={Undo2} needs={needs} disabled={!after.data} onPress={() => setFormer(after.data)}>
            {current.version === NO_VERSION ? t.restore : t.rollBack}
          </Button>
        )}
      </Toolbar>
      <Loaded query={before}>
        {(left) => (
          <Loaded query={after}>
            {(right) => <DiffView format={format} before={side(against, left)} after={side(chosen, right)} />}
          </Loaded>
        )}
      </Loaded>
      {former && (
        <RollbackReview
          name={name}
          format={format}
          current={current}
          former={former}
          isPrevious={former.version === versions[1]?.version}
          onDone={(publication) => {
            setFormer(undefined);
            bench.setPublication(publication);
            setParams({ version: undefined, against: undefined });
          }}
          onClose={() => setFormer(undefined)}
        />
      )}
    </div>
  );
}
