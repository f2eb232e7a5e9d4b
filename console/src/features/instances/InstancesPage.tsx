// The instances of all services that match a filter.
import { useSearch } from '@tanstack/react-router';
import { useMessages } from '@/i18n/messages';
import { Page } from '@/ui/Page';
import { InstanceTable } from './InstanceTable';
import { instanceMessages } from './messages';

export function InstancesPage() {
  const t = useMessages(instanceMessages);
  const search = useSearch({ from: '/instances' });
  return (
    <Page title={t.title} description={t.ofAllNamespaces}>
      <InstanceTable filters={search} options={{ live: ({ subject }) => subject.type === 'instance' }} />
    </Page>
  );
}
