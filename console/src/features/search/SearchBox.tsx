// The one search box: pages, services, addresses, metadata, applications and configurations of all namespaces.

import { type LinkOptions, useNavigate } from '@tanstack/react-router';
import { Search } from 'lucide-react';
import { useEffect, useState } from 'react';
import { Button, Dialog, Modal, ModalOverlay } from 'react-aria-components';
import { call, type Schema } from '@/api/client';
import { useApi } from '@/api/query';
import { useMessages } from '@/i18n/messages';
import { useNamespace, useNamespaceDetails, useNamespaceName } from '@/session/namespace';
import { Picker } from '@/ui/Picker';
import { useShortcut } from '@/ui/shortcut';
import { ErrorNotice, MissingNodes } from '@/ui/states';
import { type OfferedPage, useAiDestinations } from './ai-destinations';
import { type Destination, destinationOf, labelDestinations, obviousDestination, textSearch } from './destinations';
import { searchMessages } from './messages';
import './search.css';

const PAUSE_MS = 150;
const LONGEST_QUERY = 256;

interface Props {
  pages: OfferedPage[];
}

export function SearchBox({ pages }: Props) {
  const t = useMessages(searchMessages);
  const [isOpen, setIsOpen] = useState(false);
  useShortcut('mod+k', () => setIsOpen(true));
  return (
    <>
      <Button className="button search-button" onPress={() => setIsOpen(true)}>
        <Search aria-hidden />
        <span>{t.search}</span>
        <kbd aria-hidden>{navigator.userAgent.includes('Mac') ? '⌘ K' : 'Ctrl K'}</kbd>
      </Button>
      <ModalOverlay className="overlay" isDismissable isOpen={isOpen} onOpenChange={setIsOpen}>
        <Modal className="modal search-modal">
          <Dialog className="dialog" aria-label={t.search}>
            <Results pages={pages} onLeave={() => setIsOpen(false)} />
          </Dialog>
        </Modal>
      </ModalOverlay>
    </>
  );
}

function Results({ pages, onLeave }: Props & { onLeave: () => void }) {
  const t = useMessages(searchMessages);
  const navigate = useNavigate();
  const namespace = useNamespace();
  const namespaceName = useNamespaceName();
  const mayConfigurations = useNamespaceDetails()?.mayConfigurations.read === true;
  const [typed, setTyped] = useState('');
  const [q, setQ] = useState('');
  const text = typed.trim().slice(0, LONGEST_QUERY);
  useEffect(() => {
    const timer = setTimeout(() => setQ(text), PAUSE_MS);
    return () => clearTimeout(timer);
  }, [text]);
  // Reading all contents is too slow for each pause in typing, so `textSearch` offers that as an option.
  const found = useApi(call('GET', 'search', { query: { q, contents: false, limit: 8 } }), {
    enabled: q !== '',
    live: false,
  });
  const filters = useApi(call('GET', 'configurations/filters', { query: { namespace } }), {
    enabled: q !== '' && mayConfigurations,
    live: false,
  });
  const ai = useAiDestinations(pages, q);
  const result = q === text ? found.data : undefined;
  const isSearching = text !== '' && (q !== text || found.isPending || filters.isLoading || ai.pending);

  const obvious = obviousDestination(text, t);
  const matches = ({ label }: { label: string }) => label.toLowerCase().includes(text.toLowerCase());
  const hits = (result?.items ?? [])
    .toSorted((a, b) => Number(isElsewhere(a, namespace)) - Number(isElsewhere(b, namespace)))
    .map((hit) => destinationOf(hit, text, t, namespaceName))
    .concat(q === text ? ai.destinations : [], labelDestinations(filters.data, text, t));
  const byId = (result?.items ?? []).filter(
    (hit) => hit.kind === 'namespace' && hit.id.includes(text) && !hit.name.includes(text),
  );
  const destinations: Destination[] = [
    ...(obvious ? [obvious] : []),
    ...hits.filter(({ label }) => label === text),
    ...pages
      .filter(matches)
      .map(({ to, label, icon }) => ({ label, icon, detail: t.page, link: { to } as LinkOptions })),
    ...hits.filter((hit) => hit.label !== text && matches(hit)),
    ...byId.map((hit) => destinationOf(hit, text, t, namespaceName)),
    ...(text ? [textSearch(text, t)] : []),
    ...hits.filter((hit) => !matches(hit)),
  ];
  const options = destinations.map(({ link, ...shown }) => ({
    ...shown,
    key: JSON.stringify(link),
    onPick() {
      onLeave();
      void navigate(link);
    },
  }));
  const distinct = options.filter(({ key }, index) => options.findIndex((other) => other.key === key) === index);
  return (
    <Picker
      label={t.search}
      placeholder={t.placeholder}
      text={typed}
      onText={setTyped}
      options={distinct}
      pending={isSearching && !obvious}
    >
      {isSearching && t.searching}
      {Boolean(result?.more.length) && t.more}
      <MissingNodes missing={result?.missing} />
      <ErrorNotice error={found.error} onRetry={found.refetch} />
    </Picker>
  );
}

function isElsewhere(hit: Schema['SearchHit'], namespace: string): boolean {
  const name = hit.kind === 'service' ? hit.service : hit.kind === 'configuration' ? hit.configuration : undefined;
  return name !== undefined && name.namespace !== namespace;
}
