// Who has changed one key, when, and from what.
import { Link } from '@tanstack/react-router';
import { History } from 'lucide-react';
import { useMemo } from 'react';
import { call, type Schema } from '@/api/client';
import { usePagedList } from '@/api/paged-list';
import { useMessages } from '@/i18n/messages';
import { formatExact } from '@/i18n/time';
import { ListTable } from '@/ui/ListTable';
import { SafeText } from '@/ui/SafeText';
import { Empty } from '@/ui/states';
import { eventsOf, type Name } from '../data';
import { messages } from '../messages';
import { useConfigurationParams } from '../url';
import { Value } from './ChangedKeys';
import { KeyLabel } from './KeyLabel';
import { keyMessages } from './messages';

interface Row {
  id: string;
  of: Schema['KeyVersion'];
  /** None if the keys of the version are unknown, or it lacks the key. */
  change?: Schema['ChangedKey'];
}

function rowsOf(of: Schema['KeyVersion']): Row[] {
  if (of.keyCount > 0) return of.keys.map((change, index) => ({ id: `${of.version} ${index}`, of, change }));
  return of.oldest && !of.obstacleAfter ? [] : [{ id: of.version, of }];
}

export function KeyHistory({ name, path }: { name: Name; path: string }) {
  const [t, words] = [useMessages(keyMessages), useMessages(messages)];
  const [params] = useConfigurationParams();
  const list = usePagedList(call('GET', 'configuration/key-history', { query: { ...name, key: path } }), {
    live: eventsOf(name),
  });
  const rows = useMemo(() => list.data?.flatMap(rowsOf), [list.data]);
  const oldest = list.data?.find((each) => each.oldest);
  const version = ({ of }: Row) => (
    <div className="version">
      <Link to="/configuration" search={{ ...params, key: undefined, against: undefined, version: of.version }}>
        {formatExact(new Date(of.time))} <small>{words.version(of.version)}</small>
      </Link>
      <SafeText limit={300}>{[of.author ?? words.anonymous, of.note].filter(Boolean).join(' · ')}</SafeText>
    </div>
  );
  const key = ({ of, change }: Row) => (
    <>
      <SafeText mono limit={200}>
        {change?.path ?? path}
      </SafeText>
      <KeyLabel label={change?.label} cause={change?.cause} />
      {change === of.keys.at(-1) && of.keyCount > of.keys.length && (
        <p className="muted">{t.more(of.keyCount - of.keys.length)}</p>
      )}
    </>
  );
  const before = ({ of: { obstacleBefore, obstacleAfter }, change }: Row) =>
    !obstacleAfter &&
    (obstacleBefore ? (
      <span className="muted">{t.unknown(t.obstacles[obstacleBefore])}</span>
    ) : (
      <Value value={change?.before} other={change?.after} />
    ));
  const after = ({ of: { obstacleAfter }, change }: Row) =>
    obstacleAfter ? (
      <span className="muted">{t.onlyLines(t.obstacles[obstacleAfter])}</span>
    ) : (
      <Value value={change?.after} other={change?.before} />
    );
  return (
    <>
      <ListTable
        wrap
        label={t.history}
        list={{ ...list, data: rows }}
        rowKey={({ id }) => id}
        columns={[
          { header: t.change, width: 330, cell: version },
          { header: t.key, cell: key },
          { header: t.before, cell: before },
          { header: t.after, cell: after },
        ]}
        empty={
          <Empty icon={History} title={t.neverSet}>
            {t.neverSetText}
          </Empty>
        }
      />
      {oldest && (
        <p className="muted">
          {(oldest.obstacleBefore ? t.backTo : t.backToCreation)(oldest.version, formatExact(new Date(oldest.time)))}
        </p>
      )}
    </>
  );
}
