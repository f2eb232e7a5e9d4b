// The history of a namespace: its changes, each of one file or several.
import { Link, useSearch } from '@tanstack/react-router';
import { Download, History } from 'lucide-react';
import { useState } from 'react';
import { call, type Schema } from '@/api/client';
import { usePagedList } from '@/api/paged-list';
import { useSetParams } from '@/app/url-state';
import { keyMessages } from '@/features/configuration/keys/messages';
import { messages } from '@/features/configuration/messages';
import { useMessages } from '@/i18n/messages';
import { Tag } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { ListTable } from '@/ui/ListTable';
import { nameKey, QualifiedName } from '@/ui/links';
import { Toolbar } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Empty, NoMatch } from '@/ui/states';
import { Time } from '@/ui/Time';
import { TimeField, toTime } from '@/ui/TimeField';
import { ChangeDialog } from './ChangeDialog';
import { changedFiles } from './files';
import { changeMessages } from './messages';
import { SaveDialog } from './SaveDialog';
import './changes.css';

const MOST_FILES_SHOWN = 4;
const MOST_KEYS_SHOWN = 5;

export function ChangesTab({ namespace }: { namespace: string }) {
  const [t, words] = [useMessages(changeMessages), useMessages(messages)];
  const params = useSearch({ from: '/configurations' });
  const setParams = useSetParams<typeof params>();
  const [isSaving, setSaving] = useState(false);
  const [since, until] = [toTime(params.since), toTime(params.until)];
  const list = usePagedList(call('GET', 'changes', { query: { namespace, since, until } }), {
    live: ({ subject }) => subject.type === 'configuration' && subject.namespace === namespace,
  });
  const begins = list.pages[0]?.begins;
  return (
    <>
      <Toolbar>
        <TimeField label={t.since} value={since} onChange={(value) => setParams({ since: value })} />
        <TimeField label={t.until} value={until} onChange={(value) => setParams({ until: value })} />
        <span className="grow" />
        <Button icon={Download} onPress={() => setSaving(true)}>
          {t.save}
        </Button>
      </Toolbar>
      <ListTable
        wrap
        label={t.changes}
        list={list}
        rowKey={(row) => row.id}
        empty={
          since || until ? (
            <NoMatch onReset={() => setParams({ since: undefined, until: undefined })} />
          ) : (
            <Empty icon={History} title={t.none} />
          )
        }
        columns={[
          {
            header: t.change,
            cell: (row) => (
              <>
                <Link to="/configurations" search={{ ...params, change: row.id }} resetScroll={false}>
                  {t.numbered(row.id)}
                </Link>{' '}
                <span className="muted">
                  <Time value={row.time} />
                </span>
                <p>
                  <SafeText limit={120}>{row.note}</SafeText>
                </p>
              </>
            ),
          },
          {
            header: t.author,
            width: 130,
            secondary: true,
            cell: (row) => <SafeText limit={60}>{row.author ?? words.anonymous}</SafeText>,
          },
          {
            header: t.approver,
            width: 130,
            secondary: true,
            cell: (row) => <SafeText limit={60}>{row.approver}</SafeText>,
          },
          { header: t.filesAndKeys, cell: (row) => <FilesAndKeys change={row} /> },
        ]}
      />
      {begins && (
        <p className="muted">
          {t.begins} <Time value={begins} exact />
        </p>
      )}
      {params.change && (
        <ChangeDialog key={params.change} id={params.change} onClose={() => setParams({ change: undefined }, 'push')} />
      )}
      {isSaving && <SaveDialog namespace={namespace} since={since} onClose={() => setSaving(false)} />}
    </>
  );
}

function FilesAndKeys({ change }: { change: Schema['Change'] }) {
  const [t, words, ofKeys] = [useMessages(changeMessages), useMessages(messages), useMessages(keyMessages)];
  const shown = changedFiles(change).slice(0, MOST_FILES_SHOWN);
  const further = change.files.length + change.hiddenFiles - shown.length;
  const keysOf = ({ keys, keyCount }: Schema['ChangedFile']) => {
    const more = (keyCount ?? 0) - MOST_KEYS_SHOWN;
    return [keys.slice(0, MOST_KEYS_SHOWN).join(', '), more > 0 && ofKeys.more(more)].filter(Boolean).join(' ');
  };
  return (
    <div className="changed-files">
      {shown.map((file) => (
        <span key={nameKey(file)}>
          <QualifiedName name={file} /> {file.change !== 'changed' && <Tag>{words.changes[file.change]}</Tag>}{' '}
          <span className="muted">
            <SafeText mono limit={300}>
              {keysOf(file)}
            </SafeText>
          </span>
        </span>
      ))}
      {further > 0 && <span className="muted">{t.andMore(further)}</span>}
    </div>
  );
}
