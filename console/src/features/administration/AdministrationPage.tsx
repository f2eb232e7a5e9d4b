// The page for namespaces, accounts, rules, webhooks, the audit log and backups.

import { useNavigate } from '@tanstack/react-router';
import { oneOf } from '@/app/url-state';
import { RulesTab } from '@/features/rules/RulesTab';
import { WebhooksTab } from '@/features/webhooks/WebhooksTab';
import { useMessages } from '@/i18n/messages';
import { useIsOnlyAuditor } from '@/session/session';
import { Page } from '@/ui/Page';
import { Tabs } from '@/ui/Tabs';
import { AuditTab } from './AuditTab';
import { BackupTab } from './BackupTab';
import { GroupsTab } from './GroupsTab';
import { messages } from './messages';
import { NamespacesTab } from './NamespacesTab';
import { RolesTab } from './RolesTab';
import { TokensTab } from './TokensTab';
import { UsersTab } from './UsersTab';
import { useAdministrationParams } from './url';
import { WhoCanTab } from './WhoCanTab';
import './administration.css';

const TABS = {
  namespaces: NamespacesTab,
  users: UsersTab,
  roles: RolesTab,
  groups: GroupsTab,
  tokens: TokensTab,
  'who-can': WhoCanTab,
  rules: RulesTab,
  webhooks: WebhooksTab,
  audit: AuditTab,
  backup: BackupTab,
};
type Id = keyof typeof TABS;
const IDS = Object.keys(TABS) as [Id, ...Id[]];

export function AdministrationPage() {
  const t = useMessages(messages);
  const [params] = useAdministrationParams();
  const navigate = useNavigate();
  const offered = useIsOnlyAuditor() ? (['audit'] as const) : IDS;
  const tab = oneOf(params.tab, offered) ?? offered[0];
  const Content = TABS[tab];
  return (
    <Page title={t.title}>
      <Tabs
        label={t.title}
        tabs={offered.map((id) => ({ id, label: t.tabs[id] }))}
        value={tab}
        onChange={(id) => navigate({ to: '/administration', search: { tab: id } })}
      >
        <Content />
      </Tabs>
    </Page>
  );
}
