// The users.
import { Ellipsis, KeyRound, Lock, LockOpen, LogOut, Plus, Shield, Trash2, Users } from 'lucide-react';
import { useState } from 'react';
import type { Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { useSession } from '@/session/session';
import { visible } from '@/text/visible';
import { StateBadge } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { Menu } from '@/ui/Menu';
import { commonMessages } from '@/ui/messages';
import { NameList } from '@/ui/NameList';
import { SafeText } from '@/ui/SafeText';
import { Empty } from '@/ui/states';
import { Time } from '@/ui/Time';
import { PROVIDERS, useNeedsAdministrator, useUsers } from './accounts';
import { messages } from './messages';
import { RoleTags } from './RoleTags';
import { CreateUserDialog, type UserAction, UserDialog } from './UserDialogs';

type User = Schema['User'];

export function UsersTab() {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const { caller } = useSession();
  const needs = useNeedsAdministrator();
  const [creating, setCreating] = useState(false);
  const [chosen, setChosen] = useState<{ user: User; action: UserAction }>();
  const menu = (user: User) => {
    const choose = (action: UserAction) => () => setChosen({ user, action });
    return (
      <Menu
        icon={Ellipsis}
        label={visible(t.actionsOf(user.name))}
        variant="quiet"
        small
        entries={[
          { label: t.editRoles, icon: Shield, onAction: choose('roles') },
          !user.provider && { label: t.setPassword, icon: KeyRound, onAction: choose('password') },
          { label: t.revoke, icon: LogOut, onAction: choose('revoke') },
          user.locked
            ? { label: t.unlock, icon: LockOpen, onAction: choose('unlock') }
            : { label: t.lock, icon: Lock, onAction: choose('lock') },
          { label: common.remove, icon: Trash2, danger: true, onAction: choose('remove') },
        ]}
      />
    );
  };
  const name = (user: User) => (
    <>
      <span className="row-name">
        <SafeText>{user.name}</SafeText>
      </span>
      {caller?.kind === 'user' && caller.name === user.name && <span className="muted"> · {t.you}</span>}
    </>
  );
  return (
    <>
      <NameList
        label={t.tabs.users}
        query={useUsers()}
        rowKey={(user) => user.name}
        textsOf={(user) => [
          user.name,
          ...user.roles,
          ...(user.groupRoles ?? []).flatMap(({ role, group }) => [role, group]),
        ]}
        actions={
          <Button variant="primary" icon={Plus} needs={needs} onPress={() => setCreating(true)}>
            {t.createUser}
          </Button>
        }
        empty={
          <Empty icon={Users} title={t.noUsers}>
            {t.noUsersText}
          </Empty>
        }
        columns={[
          { header: common.name, width: 220, sortBy: (user) => user.name, cell: name },
          {
            header: t.origin,
            width: 90,
            secondary: true,
            sortBy: (user) => user.provider,
            cell: ({ provider }) => (provider ? PROVIDERS[provider] : t.local),
          },
          { header: t.roles, wrap: true, secondary: true, cell: (user) => <RoleTags {...user} /> },
          { header: common.state, width: 120, cell: (user) => <UserState user={user} /> },
          {
            header: t.createdAt,
            width: 120,
            sortBy: (user) => user.createdAt,
            secondary: true,
            cell: (user) => <Time value={user.createdAt} />,
          },
          { header: common.actions, width: 80, align: 'end', cell: menu },
        ]}
      />
      {creating && <CreateUserDialog onClose={() => setCreating(false)} />}
      {chosen && <UserDialog {...chosen} onClose={() => setChosen(undefined)} />}
    </>
  );
}

function UserState({ user }: { user: User }) {
  const t = useMessages(messages);
  if (user.locked) {
    return (
      <StateBadge tone="bad" icon={Lock}>
        {t.locked}
      </StateBadge>
    );
  }
  const canSignIn = user.hasPassword || user.provider;
  return <StateBadge tone={canSignIn ? 'good' : 'neutral'}>{canSignIn ? t.active : t.noPassword}</StateBadge>;
}
