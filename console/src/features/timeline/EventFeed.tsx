// A few of the latest events, for a corner of a page.
import type { Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { Empty } from '@/ui/states';
import { Time } from '@/ui/Time';
import { EventSentence } from './EventSentence';
import { entriesOf } from './entries';
import { timelineMessages } from './messages';

interface Props {
  events: Schema['Event'][];
  /** Older events exist, but are not among these. */
  loadedSince?: string;
  most: number;
  /** Shows exact times. */
  exact?: boolean;
  /** All events are of one service, so its namespace and group are left out. */
  bare?: boolean;
}

export function EventFeed({ events, loadedSince, most, exact, bare }: Props) {
  const t = useMessages(timelineMessages);
  if (events.length === 0) return <Empty title={t.none} />;
  return (
    <ol className={exact ? 'feed exact' : 'feed'}>
      {entriesOf(events, [], new Set(), loadedSince)
        .slice(0, most)
        .map(
          (entry) =>
            'event' in entry && (
              <li key={entry.key}>
                <EventSentence event={entry.event} bare={bare} fold={entry.type === 'burst' ? entry.fold : undefined} />
                <Time value={entry.time} exact={exact} />
              </li>
            ),
        )}
    </ol>
  );
}
