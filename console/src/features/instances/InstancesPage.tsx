// The instances of all services that match a filter.
import { useSearch } from '@tanstack/react-router';
import { useMessages } from '@/i18n/messages';
import { NamespaceScope, useScopedNamespace } from '@/ui/NamespaceScope';
import { Page } from '@/ui/Page';
import { InstanceTable } from './InstanceTable';
import { instanceMessages } from './messages';

export function InstancesPage() {
  const t = useMessages(instanceMessages);
  const search = useSearch({ from: '/instances' });
  const namespace = useScopedNamespace(search.scope);
  return (
    <Page title={t.title} namespace={namespace} actions={<NamespaceScope scope={search.scope} />}>
      <InstanceTable
        service={{ namespace }}
        filters={search}
        options={{ live: ({ subject }) => subject.type === 'instance' }}
      />
    </Page>
  );
}
