// The roles, with their permissions and their holders.

import { Link } from '@tanstack/react-router';
import { Plus, Trash2 } from 'lucide-react';
import { useState } from 'react';
import type { Schema } from '@/api/client';
import { usePatternLabel } from '@/features/rules/pattern';
import { useMessages } from '@/i18n/messages';
import { visible } from '@/text/visible';
import { Tag } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { Drawer } from '@/ui/Dialog';
import { commonMessages } from '@/ui/messages';
import { NameList } from '@/ui/NameList';
import { Facts, Section } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Empty } from '@/ui/states';
import { Table } from '@/ui/Table';
import { useNeedsAdministrator, useRoles } from './accounts';
import { messages } from './messages';
import { AddPermissionDialog, RemovePermissionDialog } from './PermissionDialogs';
import { Names } from './RoleTags';
import { useAdministrationParams } from './url';

type Role = Schema['Role'];

const SHOWN_PERMISSIONS = 3;

export function RolesTab() {
  const t = useMessages(messages);
  const label = usePatternLabel();
  const roles = useRoles();
  const [params, setParams] = useAdministrationParams();
  const needs = useNeedsAdministrator();
  const [adding, setAdding] = useState(false);
  const opened = roles.data?.find((role) => role.name === params.role);
  const name = (role: Role) => (
    <Link to="/administration" search={{ ...params, role: role.name }} resetScroll={false}>
      <SafeText>{role.name}</SafeText>
    </Link>
  );
  const permissions = (role: Role) =>
    role.builtIn || role.permissions.length === 0 ? (
      <span className="muted">{role.builtIn ? t.builtInRoles[role.name] : t.noPermissions}</span>
    ) : (
      <>
        {role.permissions.slice(0, SHOWN_PERMISSIONS).map(({ resource, action }) => (
          <Tag key={`${action} ${resource}`}>
            <Resource resource={resource} /> · {t.actions[action]}
          </Tag>
        ))}
        {role.permissions.length > SHOWN_PERMISSIONS && (
          <Tag>{t.andMore(role.permissions.length - SHOWN_PERMISSIONS)}</Tag>
        )}
      </>
    );
  return (
    <>
      <NameList
        label={t.tabs.roles}
        query={roles}
        rowKey={(role) => role.name}
        textsOf={(role) => [role.name, ...role.permissions.flatMap(({ resource }) => [resource, label(resource)])]}
        actions={
          <Button variant="primary" icon={Plus} needs={needs} onPress={() => setAdding(true)}>
            {t.addPermission}
          </Button>
        }
        columns={[
          { header: t.role, width: 180, cell: name },
          { header: t.permissions, cell: permissions },
          {
            header: t.holders,
            width: 260,
            secondary: true,
            cell: (role) => <Names names={[...role.users, ...role.tokens]} />,
          },
        ]}
      />
      {adding && <AddPermissionDialog onClose={() => setAdding(false)} />}
      {opened && <RoleDrawer role={opened} onClose={() => setParams({ role: undefined }, 'push')} />}
    </>
  );
}

function RoleDrawer({ role, onClose }: { role: Role; onClose: () => void }) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const [adding, setAdding] = useState(false);
  const [removing, setRemoving] = useState<Schema['Permission']>();
  return (
    <Drawer title={<SafeText>{role.name}</SafeText>} onClose={onClose}>
      <Facts
        facts={[
          [t.tabs.users, <Names key="users" names={role.users} />],
          [t.tabs.tokens, <Names key="tokens" names={role.tokens} />],
        ]}
      />
      <Section
        title={t.permissions}
        actions={
          !role.builtIn && (
            <Button small icon={Plus} onPress={() => setAdding(true)}>
              {t.addPermission}
            </Button>
          )
        }
      >
        {role.permissions.length === 0 ? (
          <Empty title={(role.builtIn && t.builtInRoles[role.name]) || t.noPermissions} />
        ) : (
          <Table
            label={t.permissions}
            rows={role.permissions}
            rowKey={({ action, resource }) => `${action} ${resource}`}
            columns={[
              { header: t.resource, cell: (row) => <Resource resource={row.resource} /> },
              { header: t.access, width: 130, cell: (row) => t.actions[row.action] },
              {
                header: common.actions,
                width: 72,
                align: 'end',
                cell: (row) => (
                  <Button
                    small
                    variant="quiet"
                    icon={Trash2}
                    label={t.removePermission}
                    onPress={() => setRemoving(row)}
                  />
                ),
              },
            ]}
          />
        )}
      </Section>
      {adding && <AddPermissionDialog role={role.name} onClose={() => setAdding(false)} />}
      {removing && (
        <RemovePermissionDialog
          permission={removing}
          holders={role.users.length + role.tokens.length}
          onClose={() => setRemoving(undefined)}
        />
      )}
    </Drawer>
  );
}

function Resource({ resource }: { resource: string }) {
  const label = usePatternLabel();
  return (
    <span title={visible(resource)}>
      <SafeText mono>{label(resource)}</SafeText>
    </span>
  );
}
