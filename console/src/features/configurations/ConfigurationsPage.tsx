// The list of configurations, the search in their contents, and the history of their changes.

import { Link } from '@tanstack/react-router';
import { Copy, Download, Plus, Trash2, Undo2, Upload } from 'lucide-react';
import { useEffect, useState } from 'react';
import { call, type Schema } from '@/api/client';
import { usePagedList } from '@/api/paged-list';
import { useApi } from '@/api/query';
import { ChangesTab } from '@/features/changes/ChangesTab';
import { changeMessages } from '@/features/changes/messages';
import { FORMATS, useNeedsProposal } from '@/features/configuration/data';
import { listDrafts } from '@/features/configuration/draft/storage';
import { useMessages } from '@/i18n/messages';
import { useNamespaceName } from '@/session/namespace';
import { Button } from '@/ui/Button';
import { FilterField } from '@/ui/FilterField';
import { choicesOf, Segmented, SelectField } from '@/ui/fields';
import { ListTable } from '@/ui/ListTable';
import { nameKey } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { Page, Toolbar } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import { Tabs } from '@/ui/Tabs';
import { ValueFilter } from '@/ui/ValueFilter';
import { CloneDialog } from './CloneDialog';
import { CreateDialog } from './CreateDialog';
import { useColumns } from './columns';
import { EmptyList } from './EmptyList';
import { ExportDialog } from './ExportDialog';
import { type Filters, useFilters } from './filters';
import { ImportDialog } from './ImportDialog';
import { messages } from './messages';
import { RemoveDialog, RestoreDialog } from './RemoveDialog';
import './configurations.css';

type Row = Schema['ConfigurationSummary'];
type DialogName = 'create' | 'import' | 'export' | 'clone' | 'remove' | 'restore';

const NOTHING: ReadonlySet<string> = new Set();

export function ConfigurationsPage() {
  const t = useMessages(messages);
  const filters = useFilters();
  const { changes } = useMessages(changeMessages);
  const { namespace, query, view } = filters;
  const tab = filters.params.tab === 'changes' ? 'changes' : 'list';
  const list = usePagedList(call('GET', 'configurations', { query }), {
    live: (event) => event.kind === 'configuration',
    enabled: tab === 'list',
  });
  const readByLine = list.pages.reduce((sum, page) => sum + (page.readByLine ?? 0), 0);
  const [keys, setKeys] = useState(NOTHING);
  const [dialog, setDialog] = useState<{ name: DialogName; rows: Row[] }>();
  const needs = useNeedsProposal(namespace);
  const selection = filters.isEverywhere ? undefined : { keys, onChange: setKeys };
  const selected =
    selection && keys.size > 0 && !list.outdated ? (list.data ?? []).filter((row) => keys.has(nameKey(row))) : [];
  const opener = (name: DialogName) => () => setDialog({ name, rows: selected });
  const close = () => setDialog(undefined);
  const finish = () => {
    setKeys(NOTHING);
    close();
  };
  const columns = useColumns(filters, (row) => setDialog({ name: 'restore', rows: [row] }));
  const actions = (
    <>
      <Button icon={Upload} needs={needs} onPress={opener('import')}>
        {t.import}
      </Button>
      <Button icon={Download} onPress={() => setDialog({ name: 'export', rows: view === 'removed' ? [] : selected })}>
        {t.export}
      </Button>
      <Button icon={Plus} variant="primary" needs={needs} onPress={opener('create')}>
        {t.create}
      </Button>
    </>
  );
  return (
    <Page title={t.title} namespace={filters.isEverywhere && tab === 'list' ? undefined : namespace} actions={actions}>
      <Drafts />
      <Tabs
        label={t.title}
        tabs={[
          { id: 'list', label: t.list },
          { id: 'changes', label: changes },
        ]}
        value={tab}
        onChange={(id) => filters.setParams({ tab: id === 'list' ? undefined : id }, 'push')}
      >
        {tab === 'changes' ? (
          <ChangesTab namespace={namespace} />
        ) : (
          <>
            <Toolbar>
              <FilterFields {...filters} />
              <span className="grow" />
              {selected.length > 0 && <SelectionActions rows={selected} opener={opener} />}
            </Toolbar>
            {readByLine > 0 && <Banner tone="info">{t.readByLine(readByLine)}</Banner>}
            <ListTable
              label={t.title}
              list={list}
              columns={columns}
              rowKey={nameKey}
              selection={selection}
              wrap={Boolean(query.content)}
              empty={<EmptyList {...filters} />}
            />
          </>
        )}
      </Tabs>
      {dialog?.name === 'create' && <CreateDialog namespace={namespace} onClose={close} />}
      {dialog?.name === 'import' && <ImportDialog namespace={namespace} onClose={close} />}
      {dialog?.name === 'export' && (
        <ExportDialog namespace={namespace} filters={query} chosen={dialog.rows} onClose={close} />
      )}
      {dialog?.name === 'clone' && <CloneDialog originals={dialog.rows} onClose={close} />}
      {dialog?.name === 'remove' && (
        <RemoveDialog namespace={namespace} targets={dialog.rows} onClose={close} onDone={finish} />
      )}
      {dialog?.name === 'restore' && (
        <RestoreDialog
          namespace={dialog.rows[0]?.namespace ?? namespace}
          targets={dialog.rows}
          onClose={close}
          onDone={finish}
        />
      )}
    </Page>
  );
}

function FilterFields({ params, setParams, view, query, namespace, isEverywhere }: Filters) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const { data } = useApi(call('GET', 'configurations/filters', { query: { namespace } }), {
    live: false,
    pollMs: 60_000,
  });
  const scopes = choicesOf(t.scopes);
  return (
    <div className="row configuration-filters">
      <FilterField label={t.filter} value={params.name} onChange={(name) => setParams({ name })} />
      <FilterField label={t.searchContents} value={params.text} onChange={(text) => setParams({ text })} />
      <ValueFilter
        label={common.group}
        all={common.allGroups}
        values={data?.groups}
        value={params.inGroup}
        onChange={(inGroup) => setParams({ inGroup })}
      />
      <ValueFilter
        label={t.application}
        all={t.allApplications}
        values={data?.applications}
        value={params.application}
        onChange={(application) => setParams({ application })}
      />
      <ValueFilter
        label={t.tag}
        all={t.allTags}
        values={data?.tags}
        value={params.tag}
        onChange={(tag) => setParams({ tag })}
      />
      <SelectField
        inline
        label={t.format}
        choices={choicesOf(FORMATS, t.allFormats)}
        value={query.type ?? ''}
        onChange={(type) => setParams({ type })}
      />
      <Segmented
        inline
        label={t.show}
        choices={choicesOf(t.views)}
        value={view}
        onChange={(next) => setParams({ view: next === 'all' ? undefined : next })}
      />
      {params.text && (
        <Segmented
          inline
          label={t.scope}
          choices={scopes}
          value={isEverywhere ? 'all' : 'namespace'}
          onChange={(scope) => setParams({ scope })}
        />
      )}
    </div>
  );
}

function SelectionActions({ rows, opener }: { rows: Row[]; opener: (name: DialogName) => () => void }) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const weakest = rows.find((row) => !row.may.write) ?? rows[0];
  const needs = useNeedsProposal(weakest?.namespace ?? '', weakest?.may);
  return (
    <div className="row">
      <span className="muted">{common.selected(rows.length)}</span>
      {weakest?.removed ? (
        <Button icon={Undo2} needs={needs} onPress={opener('restore')}>
          {t.restore}
        </Button>
      ) : (
        <>
          <Button icon={Copy} onPress={opener('clone')}>
            {t.clone}
          </Button>
          <Button icon={Trash2} needs={needs} onPress={opener('remove')}>
            {common.remove}
          </Button>
        </>
      )}
    </div>
  );
}

function Drafts() {
  const t = useMessages(messages);
  const namespaceName = useNamespaceName();
  // The page that was left stores its draft after this one is first drawn.
  const [drafts, setDrafts] = useState<ReturnType<typeof listDrafts>>([]);
  useEffect(() => setDrafts(listDrafts()), []);
  if (drafts.length === 0) return null;
  return (
    <Banner tone="info">
      <div className="row">
        {t.drafts}
        {drafts.map((draft) => (
          <Link key={`${nameKey(draft)} ${draft.gray}`} to="/configuration" search={draft}>
            <SafeText limit={160}>{`${namespaceName(draft.namespace)} / ${draft.name}`}</SafeText>
          </Link>
        ))}
      </div>
    </Banner>
  );
}
