// The history of a configuration: its versions, the diff of any two, the history of a key, and the rollback.
import { Link } from '@tanstack/react-router';
import { History, Undo2 } from 'lucide-react';
import { useState } from 'react';
import type { Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { formatExact } from '@/i18n/time';
import { StateBadge, Tag } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { FilterField } from '@/ui/FilterField';
import { SelectField } from '@/ui/fields';
import { ListTable } from '@/ui/ListTable';
import { Toolbar } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Empty, Loaded } from '@/ui/states';
import { hasKeys, NO_RELEASE, NO_VERSION, type Release, useVersion, useVersions } from './data';
import { DiffView } from './editor/DiffView';
import { KeyHistory } from './keys/KeyHistory';
import { keyMessages } from './keys/messages';
import { messages } from './messages';
import { RollbackReview } from './review/RollbackReview';
import { useConfigurationParams } from './url';
import type { Workbench } from './use-workbench';

type Version = Schema['ConfigurationVersion'];

export function VersionsTab({ bench }: { bench: Workbench }) {
  const t = useMessages(messages);
  const keys = useMessages(keyMessages);
  const [params, setParams] = useConfigurationParams();
  const path = params.key?.trim();
  const list = useVersions(bench.name);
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
    <div className={path ? 'tab-panel' : 'versions fill'}>
      <div className="versions-list">
        {(path || hasKeys(bench.format)) && (
          <div className="row">
            <FilterField label={keys.history} value={params.key} onChange={(key) => setParams({ key })} />
            {path && <Button onPress={() => setParams({ key: undefined }, 'push')}>{keys.allVersions}</Button>}
          </div>
        )}
        {!path && table}
      </div>
      {path ? (
        <KeyHistory name={bench.name} path={path} />
      ) : (
        <VersionDiff bench={bench} versions={versions} chosen={chosen} />
      )}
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
  const isCurrent = chosen === current.version;
  const wanted = withContent(isCurrent ? (versions[1]?.version ?? NO_VERSION) : chosen);
  const restored = useVersion(name, wanted).data;
  const others = versions.filter(({ version }) => version !== chosen);
  const choices = [
    ...others.map(({ version, time }) => ({
      value: version,
      label: `${formatExact(new Date(time))} · ${t.version(version)}`,
    })),
    { value: NO_VERSION, label: t.nothing },
  ];
  const side = (version: string, { content, type }: Release) => ({
    label: version === NO_VERSION ? t.nothing : t.version(version),
    content,
    format: type,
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
        {wanted !== NO_VERSION && (
          <Button icon={Undo2} needs={bench.needsToPropose} disabled={!restored} onPress={() => setFormer(restored)}>
            {isCurrent ? t.undo : current.version === NO_VERSION ? t.restore : t.rollBack}
          </Button>
        )}
      </Toolbar>
      <Loaded query={before}>
        {(left) => (
          <Loaded query={after}>
            {(right) => (
              <DiffView
                linksKeys
                name={name}
                format={format}
                before={side(against, left)}
                after={side(chosen, right)}
              />
            )}
          </Loaded>
        )}
      </Loaded>
      {former && (
        <RollbackReview
          name={name}
          format={format}
          current={current}
          former={former}
          mayWrite={!needs}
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
