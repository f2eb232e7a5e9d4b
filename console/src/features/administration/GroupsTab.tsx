// The roles that groups of LDAP and OIDC give to their members.
import { Plus, Trash2, UsersRound } from 'lucide-react';
import { useState } from 'react';
import { call, type Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { useSession } from '@/session/session';
import { visible } from '@/text/visible';
import { ActionDialog } from '@/ui/ActionDialog';
import { Button } from '@/ui/Button';
import { choicesOf, Segmented, SelectField, TextField } from '@/ui/fields';
import { commonMessages } from '@/ui/messages';
import { NameList } from '@/ui/NameList';
import { SafeText } from '@/ui/SafeText';
import { Empty } from '@/ui/states';
import {
  announce,
  fetchGroupRoles,
  PROVIDERS,
  useGroupRoles,
  useNeedsAdministrator,
  useRoles,
  useUsers,
} from './accounts';
import { messages } from './messages';
import { Names, RoleTags } from './RoleTags';

type GroupRole = Schema['GroupRole'];

const keyOf = ({ provider, group, role }: GroupRole) =>
  JSON.stringify([provider, provider === 'ldap' ? group.toLowerCase() : group, role]);
const exists = async (row: GroupRole) => (await fetchGroupRoles()).some((each) => keyOf(each) === keyOf(row));

export function GroupsTab() {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const needs = useNeedsAdministrator();
  const [adding, setAdding] = useState(false);
  const [removing, setRemoving] = useState<Schema['ListedGroupRole']>();
  const action = (row: Schema['ListedGroupRole']) =>
    row.fromSettings ? (
      <span className="muted" title="oidc_admin_group">
        {t.fromSettings}
      </span>
    ) : (
      <Button
        small
        variant="quiet"
        icon={Trash2}
        label={visible(t.takeRole(row.role, row.group))}
        onPress={() => setRemoving(row)}
      />
    );
  return (
    <>
      <NameList
        label={t.tabs.groups}
        query={useGroupRoles()}
        rowKey={(row) => `${keyOf(row)} ${row.fromSettings}`}
        textsOf={(row) => [row.group, row.role, ...row.users]}
        actions={
          <Button variant="primary" icon={Plus} needs={needs} onPress={() => setAdding(true)}>
            {t.mapGroup}
          </Button>
        }
        empty={
          <Empty icon={UsersRound} title={t.noGroups}>
            {t.noGroupsText}
          </Empty>
        }
        columns={[
          {
            header: t.group,
            wrap: true,
            sortBy: (row) => row.group,
            cell: (row) => <SafeText mono>{row.group}</SafeText>,
          },
          { header: t.origin, width: 90, secondary: true, cell: (row) => PROVIDERS[row.provider] },
          { header: t.role, width: 180, sortBy: (row) => row.role, cell: (row) => <RoleTags roles={[row.role]} /> },
          { header: t.members, width: 240, secondary: true, cell: (row) => <Names names={row.users} /> },
          { header: common.actions, width: 120, align: 'end', cell: action },
        ]}
      />
      {adding && <AddDialog onClose={() => setAdding(false)} />}
      {removing && (
        <ActionDialog
          danger
          title={<SafeText>{t.takeRole(removing.role, removing.group)}</SafeText>}
          calls={[
            call('DELETE', 'group-role', {
              query: { provider: removing.provider, group: removing.group, role: removing.role },
            }),
          ]}
          verify={async () => !(await exists(removing))}
          confirm={common.remove}
          done={t.saved(removing.group)}
          onClose={() => setRemoving(undefined)}
        >
          <p>{t.removePermissionText(removing.users.length)}</p>
        </ActionDialog>
      )}
    </>
  );
}

function AddDialog({ onClose }: { onClose: () => void }) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const [provider, setProvider] = useState(useSession().providers?.[0] ?? 'ldap');
  const [group, setGroup] = useState('');
  const [role, setRole] = useState('ROLE_VIEWER');
  const roles = useRoles().data?.map(({ name }) => name) ?? [role];
  const known = new Set(useUsers().data?.flatMap((user) => (user.provider === provider && user.groups) || []));
  const query = { provider, group: group.trim(), role };
  const isNoDn = provider === 'ldap' && query.group !== '' && !query.group.includes('=');
  return (
    <ActionDialog
      title={t.mapGroup}
      calls={query.group && !isNoDn ? [call('POST', 'group-role', { query })] : []}
      verify={() => exists(query)}
      confirm={common.save}
      onDone={(results) => {
        announce(results, t.saved(query.group));
        onClose();
      }}
      onClose={onClose}
    >
      <Segmented label={t.origin} choices={choicesOf(PROVIDERS)} value={provider} onChange={setProvider} />
      <TextField
        label={t.group}
        mono
        list="known-groups"
        hint={t.groupHints[provider]}
        error={isNoDn && t.wantsDn}
        value={group}
        onChange={setGroup}
        autoFocus
      />
      <datalist id="known-groups">
        {[...known].map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      <SelectField
        label={t.role}
        choices={roles.map((name) => ({ value: name, label: name }))}
        hint={role.startsWith('ROLE_') && t.builtInRoles[role]}
        value={role}
        onChange={setRole}
      />
    </ActionDialog>
  );
}
