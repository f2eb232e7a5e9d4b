// The clients of all nodes.
import { useSearch } from '@tanstack/react-router';
import { Plug } from 'lucide-react';
import type { ReactNode } from 'react';
import { call } from '@/api/client';
import { usePagedList } from '@/api/paged-list';
import { keyIn, useSetParams } from '@/app/url-state';
import { useMessages } from '@/i18n/messages';
import { useSession } from '@/session/session';
import { FilterField } from '@/ui/FilterField';
import { choicesOf } from '@/ui/fields';
import { NamespaceScope, useScopedNamespace } from '@/ui/NamespaceScope';
import { Page, Toolbar } from '@/ui/Page';
import { Empty, NoMatch } from '@/ui/states';
import { Tabs } from '@/ui/Tabs';
import { BusiestTable } from './BusiestTable';
import { ClientTable } from './ClientTable';
import { clientMessages } from './messages';

function Connected({ namespace, text, empty }: { namespace?: string; text?: string; empty: ReactNode }): ReactNode {
  const clients = usePagedList(call('GET', 'clients', { query: { namespace, text } }), { live: false, pollMs: 3_000 });
  return <ClientTable list={clients} empty={empty} />;
}

export function ClientsPage() {
  const t = useMessages(clientMessages);
  const search = useSearch({ from: '/clients' });
  const setParams = useSetParams<typeof search>();
  const namespace = useScopedNamespace(search.scope);
  const mayReadCluster = useSession().may.read;
  const tab = keyIn(search.tab, t.tabs) ?? 'connected';
  const isConnected = tab === 'connected';
  const empty = search.text ? (
    <NoMatch onReset={() => setParams({ text: undefined })} />
  ) : (
    <Empty icon={Plug} title={isConnected ? t.noClient : t.noCaller[tab]}>
      {isConnected && t.noClientHint}
    </Empty>
  );
  const content = (
    <>
      <Toolbar>
        <FilterField label={t.filter} value={search.text} onChange={(text) => setParams({ text })} />
        {!isConnected && <span className="muted">{t.busiestHint}</span>}
      </Toolbar>
      {isConnected ? (
        <Connected namespace={namespace} text={search.text} empty={empty} />
      ) : (
        <BusiestTable by={tab} text={search.text} empty={empty} />
      )}
    </>
  );
  return (
    <Page
      title={t.title}
      namespace={isConnected ? namespace : undefined}
      actions={isConnected && <NamespaceScope scope={search.scope} />}
    >
      {mayReadCluster ? (
        <Tabs
          label={t.title}
          tabs={choicesOf(t.tabs).map(({ value, label }) => ({ id: value, label }))}
          value={tab}
          onChange={(tab) => setParams({ tab }, 'push')}
        >
          {content}
        </Tabs>
      ) : (
        content
      )}
    </Page>
  );
}
