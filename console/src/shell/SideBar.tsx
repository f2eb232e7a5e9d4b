// The links to all pages.
import { Link, useLocation } from '@tanstack/react-router';
import {
  Boxes,
  FileCode,
  GitCompareArrows,
  Hand,
  History,
  LayoutDashboard,
  Plug,
  Server,
  Users,
  Waypoints,
} from 'lucide-react';
import { useMessages } from '@/i18n/messages';
import { shellMessages } from './messages';

export const PAGES = [
  { to: '/', icon: LayoutDashboard, group: undefined },
  { to: '/services', icon: Boxes, group: 'discovery' },
  { to: '/clients', icon: Plug, group: 'discovery' },
  { to: '/timeline', icon: History, group: 'discovery' },
  { to: '/graph', icon: Waypoints, group: 'discovery' },
  { to: '/overrides', icon: Hand, group: 'discovery' },
  { to: '/configurations', icon: FileCode, group: 'configuration' },
  { to: '/compare', icon: GitCompareArrows, group: 'configuration' },
  { to: '/cluster', icon: Server, group: 'system' },
  { to: '/administration', icon: Users, group: 'system' },
] as const;

/** Pages without a link of their own belong to a list. */
const PARENTS: Record<string, string> = {
  '/service': '/services',
  '/instances': '/services',
  '/address': '/services',
  '/configuration': '/configurations',
};

export function SideBar({ onNavigate }: { onNavigate?: () => void }) {
  const t = useMessages(shellMessages);
  const path = useLocation({ select: ({ pathname }) => PARENTS[pathname] ?? pathname });
  return (
    <nav className="side-links" aria-label={t.navigation}>
      {PAGES.map(({ to, icon: Icon, group }, index) => (
        <div key={to}>
          {group && group !== PAGES[index - 1]?.group && <p>{t.groups[group]}</p>}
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
