// The clients of all nodes.
import { useSearch } from '@tanstack/react-router';
import { Plug } from 'lucide-react';
import { call } from '@/api/client';
import { usePagedList } from '@/api/paged-list';
import { useSetParams } from '@/app/url-state';
import { useMessages } from '@/i18n/messages';
import { FilterField } from '@/ui/FilterField';
import { NamespaceScope, useScopedNamespace } from '@/ui/NamespaceScope';
import { Page, Toolbar } from '@/ui/Page';
import { Empty, NoMatch } from '@/ui/states';
import { ClientTable } from './ClientTable';
import { clientMessages } from './messages';

export function ClientsPage() {
  const t = useMessages(clientMessages);
  const search = useSearch({ from: '/clients' });
  const setParams = useSetParams<typeof search>();
  const namespace = useScopedNamespace(search.scope);
  const list = usePagedList(call('GET', 'clients', { query: { namespace, text: search.text } }), {
    live: false,
    pollMs: 3_000,
  });
  const empty = search.text ? (
    <NoMatch onReset={() => setParams({ text: undefined })} />
  ) : (
    <Empty icon={Plug} title={t.noClient}>
      {t.noClientHint}
    </Empty>
  );
  return (
    <Page title={t.title} namespace={namespace} actions={<NamespaceScope scope={search.scope} />}>
      <Toolbar>
        <FilterField label={t.filter} value={search.text} onChange={(text) => setParams({ text })} />
      </Toolbar>
      <ClientTable list={list} empty={empty} />
    </Page>
  );
}
