// The frame around all pages: side bar, top bar and notices.

import { Outlet, useSearch } from '@tanstack/react-router';
import { Menu as MenuIcon } from 'lucide-react';
import { useEffect, useRef, useState } from 'react';
import { useSetParams } from '@/app/url-state';
import { SearchBox } from '@/features/search/SearchBox';
import { useMessages } from '@/i18n/messages';
import { useLiveUpdates } from '@/live/live-updates';
import { SilenceContext } from '@/live/node-silence';
import { rememberNamespace, useNamespace, useNamespaces, useProductionName } from '@/session/namespace';
import { useSession } from '@/session/session';
import { Button } from '@/ui/Button';
import { Drawer } from '@/ui/Dialog';
import { commonMessages } from '@/ui/messages';
import { useShortcut } from '@/ui/shortcut';
import { Appearance } from './Appearance';
import { Brand } from './Brand';
import { Help } from './Help';
import { shellMessages } from './messages';
import { NamespacePicker } from './NamespacePicker';
import { Notices } from './Notices';
import { SideBar, usePages } from './SideBar';
import { UserMenu } from './UserMenu';
import './shell.css';

export function Shell() {
  const t = useMessages(shellMessages);
  const session = useSession();
  const namespace = useNamespace();
  const common = useMessages(commonMessages);
  const isProduction = useProductionName(namespace) !== undefined;
  const isChosen = useSearch({ strict: false, select: (search) => search.namespace !== undefined });
  const namespaces = useNamespaces();
  // The URL always names the namespace, because another browser would fall back on another one.
  const isUnnamed = !isChosen && Boolean(namespaces.data?.length);
  const knowsNamespace = isChosen || !(namespaces.isPending || isUnnamed);
  const setParams = useSetParams<{ namespace: string }>();
  useEffect(() => {
    if (isUnnamed) setParams({ namespace });
  });
  useEffect(() => {
    if (isChosen) rememberNamespace(namespace);
  }, [isChosen, namespace]);
  const pages = usePages();
  const { live, silentSince } = useLiveUpdates(!session.hasEnded);
  const [showsLinks, setShowsLinks] = useState(false);
  const main = useRef<HTMLElement>(null);
  useShortcut('/', () => main.current?.querySelector<HTMLElement>('.filter input')?.focus());
  return (
    <div className="shell">
      <button type="button" className="button skip" onClick={() => main.current?.focus()}>
        {t.skip}
      </button>
      <aside className="side-bar">
        <Brand />
        <SideBar pages={pages} />
        <p className="side-footer" title={session.version}>
          <span className="mono">{session.node}</span>
          <span>
            {t.version} {session.version}
          </span>
        </p>
      </aside>
      <header className="top-bar" data-production={isProduction || undefined}>
        <span className="only-narrow">
          <Button icon={MenuIcon} label={t.navigation} variant="quiet" onPress={() => setShowsLinks(true)} />
        </span>
        <NamespacePicker />
        {isProduction && <strong className="production-word only-wide">{common.production}</strong>}
        <SearchBox pages={pages.map((page) => ({ ...page, label: t.pages[page.to] }))} />
        <span className="grow" />
        <span className={`live live-${live}`} role="status" title={t.liveHints[live]}>
          {t.live[live]}
        </span>
        <span className="only-wide">
          <Appearance />
          <Help />
        </span>
        <UserMenu />
      </header>
      <main ref={main} tabIndex={-1} data-stale={silentSince !== undefined || undefined}>
        <Notices silentSince={silentSince} />
        {/* Nothing that a page has read or selected in one namespace stays for the next. */}
        <SilenceContext value={silentSince}>{knowsNamespace && <Outlet key={namespace} />}</SilenceContext>
      </main>
      {showsLinks && (
        <Drawer title={<Brand />} onClose={() => setShowsLinks(false)} footer={<Appearance />}>
          <SideBar pages={pages} onNavigate={() => setShowsLinks(false)} />
        </Drawer>
      )}
    </div>
  );
}
