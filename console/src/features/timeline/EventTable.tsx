// A list of events as a timeline.
import { ChevronDown, ChevronRight, History, Unplug } from 'lucide-react';
import { type ReactNode, useMemo, useState } from 'react';
import type { Schema } from '@/api/client';
import type { PagedList } from '@/api/paged-list';
import { useMessages } from '@/i18n/messages';
import { formatExact } from '@/i18n/time';
import { StateBadge } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { ListTable } from '@/ui/ListTable';
import { commonMessages } from '@/ui/messages';
import { SafeText } from '@/ui/SafeText';
import { Empty } from '@/ui/states';
import { Time } from '@/ui/Time';
import { EventSentence } from './EventSentence';
import { type Entry, entriesOf } from './entries';
import { timelineMessages } from './messages';

const keyOf = (entry: Entry) => entry.key;

export function EventTable({
  list,
  empty,
}: {
  list: PagedList<Schema['Event'], Schema['EventPage']>;
  empty?: ReactNode;
}) {
  const t = useMessages(timelineMessages);
  const common = useMessages(commonMessages);
  const [opened, setOpened] = useState<ReadonlySet<string>>(new Set());
  const { data, pages } = list;
  const entries = useMemo(() => {
    if (!data) return undefined;
    const rows = entriesOf(
      data,
      pages.flatMap((page) => page.gaps),
      opened,
      pages.at(-1)?.next ? data.at(-1)?.time : undefined,
    );
    const begins = pages.at(-1)?.historyBegins;
    return begins && rows.length > 0 ? [...rows, { type: 'begin' as const, key: 'begin', time: begins }] : rows;
  }, [data, pages, opened]);
  const toggle = (key: string) =>
    setOpened(new Set(opened.has(key) ? [...opened].filter((other) => other !== key) : [...opened, key]));
  const describe = (entry: Entry) => {
    if (entry.type === 'begin')
      return (
        <div className="event">
          <StateBadge tone="neutral" icon={History}>
            {t.begins}
          </StateBadge>
        </div>
      );
    if (entry.type === 'gap') {
      const text = t.gap(formatExact(new Date(entry.gap.from)), t.gapReasons[entry.gap.reason]);
      return (
        <div className="event">
          <StateBadge tone="warning" icon={Unplug}>
            {text}
          </StateBadge>
        </div>
      );
    }
    const burst = entry.type === 'burst' ? entry : undefined;
    const opener = (words: string) => (
      <Button small icon={burst?.isOpen ? ChevronDown : ChevronRight} onPress={() => toggle(entry.key)}>
        {words}
      </Button>
    );
    return (
      <div className={entry.type === 'event' && entry.inBurst ? 'event in-burst' : 'event'}>
        <EventSentence event={entry.event} fold={burst?.fold} opener={opener} />
        <small className="event-time muted">
          <Time value={entry.time} exact />
        </small>
      </div>
    );
  };
  return (
    <ListTable
      wrap
      label={t.title}
      list={{ ...list, data: entries }}
      rowKey={keyOf}
      unfolded={opened}
      empty={empty ?? <Empty icon={History} title={t.none} />}
      columns={[
        {
          header: t.time,
          width: 236,
          secondary: true,
          cell: (entry) => (
            <span className="muted">
              <Time value={entry.time} exact />
            </span>
          ),
        },
        { header: t.event, cell: describe },
        {
          header: common.node,
          width: 150,
          secondary: true,
          cell: (entry) =>
            entry.type === 'event' && (
              <span className="muted">
                <SafeText mono>{entry.event.node}</SafeText>
              </span>
            ),
        },
      ]}
    />
  );
}
