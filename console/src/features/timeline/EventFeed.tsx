// A few of the latest events, for a corner of a page.
import type { Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { SafeText } from '@/ui/SafeText';
import { Empty } from '@/ui/states';
import { Time } from '@/ui/Time';
import { detailsOf, EventIcon, EventSentence } from './EventSentence';
import { entriesOf } from './entries';
import { timelineMessages } from './messages';

export function EventFeed({ events, most, exact }: { events: Schema['Event'][]; most: number; exact?: boolean }) {
  const t = useMessages(timelineMessages);
  if (events.length === 0) return <Empty title={t.none} />;
  return (
    <ol className={exact ? 'feed exact' : 'feed'}>
      {entriesOf(events, [], new Set())
        .slice(0, most)
        .map(
          (entry) =>
            'event' in entry && (
              <li key={entry.key}>
                <EventIcon event={entry.event} />
                <div className="event-text">
                  <EventSentence
                    event={entry.event}
                    instance={entry.type === 'burst' ? t.instances(entry.instances) : undefined}
                  />
                  <span className="muted">
                    <SafeText limit={300}>{detailsOf(entry.event, t)}</SafeText>
                  </span>
                </div>
                <Time value={entry.time} exact={exact} />
              </li>
            ),
        )}
    </ol>
  );
}
