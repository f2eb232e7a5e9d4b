// The links to all pages.

import { Link, useLocation } from '@tanstack/react-router';
import {
  ArrowLeftRight,
  Bot,
  Boxes,
  FileCode,
  GitCompareArrows,
  Hand,
  History,
  LayoutDashboard,
  MessageSquareText,
  Plug,
  Puzzle,
  Server,
  Users,
  Waypoints,
  Wrench,
} from 'lucide-react';
import { useHasAny, useHasArtifacts } from '@/features/ai/presence';
import { useMessages } from '@/i18n/messages';
import { useIsOnlyAuditor, useSession } from '@/session/session';
import { shellMessages } from './messages';

const PAGES = [
  { to: '/', icon: LayoutDashboard, group: undefined },
  { to: '/services', icon: Boxes, group: 'discovery' },
  { to: '/clients', icon: Plug, group: 'discovery' },
  { to: '/timeline', icon: History, group: 'discovery' },
  { to: '/graph', icon: Waypoints, group: 'discovery' },
  { to: '/overrides', icon: Hand, group: 'discovery' },
  { to: '/configurations', icon: FileCode, group: 'configuration' },
  { to: '/compare', icon: GitCompareArrows, group: 'configuration' },
  { to: '/mcp-servers', icon: Wrench, group: 'ai' },
  { to: '/agents', icon: Bot, group: 'ai' },
  { to: '/prompts', icon: MessageSquareText, group: 'ai' },
  { to: '/skills', icon: Puzzle, group: 'ai' },
  { to: '/cluster', icon: Server, group: 'system' },
  { to: '/bridge', icon: ArrowLeftRight, group: 'system' },
  { to: '/administration', icon: Users, group: 'system' },
] as const;

/** Pages without a link of their own belong to a list. */
const PARENTS: Record<string, string> = {
  '/service': '/services',
  '/instances': '/services',
  '/address': '/services',
  '/configuration': '/configurations',
};

/** Those that have something for this user. */
export function usePages() {
  const session = useSession();
  const offered: Record<string, boolean> = {
    '/mcp-servers': useHasAny('mcp'),
    '/agents': useHasAny('agent'),
    '/prompts': useHasArtifacts('prompt'),
    '/skills': useHasArtifacts('skill'),
    '/bridge': session.mayAdminister || !session.signedIn,
  };
  const isOnlyAuditor = useIsOnlyAuditor();
  return PAGES.filter(({ to }) => (isOnlyAuditor ? to === '/administration' : (offered[to] ?? true)));
}

export function SideBar({ pages, onNavigate }: { pages: ReturnType<typeof usePages>; onNavigate?: () => void }) {
  const t = useMessages(shellMessages);
  const path = useLocation({ select: ({ pathname }) => PARENTS[pathname] ?? pathname });
  return (
    <nav className="side-links" aria-label={t.navigation}>
      {pages.map(({ to, icon: Icon, group }, index) => (
        <div key={to}>
          {group && group !== pages[index - 1]?.group && <p>{t.groups[group]}</p>}
          <Link
            to={to}
            data-current={to === path || undefined}
            activeOptions={{ exact: true, includeSearch: false }}
            onClick={onNavigate}
          >
            <Icon aria-hidden />
            {t.pages[to]}
          </Link>
        </div>
      ))}
    </nav>
  );
}
