// All events of a namespace.
import { useSearch } from '@tanstack/react-router';
import { useSetParams } from '@/app/url-state';
import { useMessages } from '@/i18n/messages';
import { inNamespace } from '@/live/relevance';
import { useNamespace } from '@/session/namespace';
import { ipIn } from '@/text/address';
import { FilterField } from '@/ui/FilterField';
import { Page } from '@/ui/Page';
import { timelineMessages } from './messages';
import { Timeline } from './Timeline';

export function TimelinePage() {
  const t = useMessages(timelineMessages);
  const namespace = useNamespace();
  const search = useSearch({ from: '/timeline' });
  const setParams = useSetParams<typeof search>();
  const text = search.text?.trim() || undefined;
  const ip = text && ipIn(text);
  return (
    <Page title={t.title} namespace={namespace}>
      <Timeline
        subject={{ namespace, ...(ip ? { ip } : { name: text }) }}
        live={inNamespace(namespace)}
        params={search}
      >
        <FilterField label={t.filter} value={search.text} onChange={(text) => setParams({ text })} />
      </Timeline>
    </Page>
  );
}
