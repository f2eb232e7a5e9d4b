// The namespaces, also those that clients use although nobody has created them.
import { Link } from '@tanstack/react-router';
import { Ellipsis, Pencil, Plus, Trash2 } from 'lucide-react';
import { useState } from 'react';
import { call, type Schema } from '@/api/client';
import { fetchAll } from '@/api/paged-list';
import { formatNumber, useMessages } from '@/i18n/messages';
import { DEFAULT_NAMESPACE, useNamespaces } from '@/session/namespace';
import { useNeeds } from '@/session/session';
import { visible } from '@/text/visible';
import { ActionDialog } from '@/ui/ActionDialog';
import { StateBadge, Tag } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { Checkbox, TextField } from '@/ui/fields';
import { Menu } from '@/ui/Menu';
import { commonMessages } from '@/ui/messages';
import { NameList } from '@/ui/NameList';
import { SafeText } from '@/ui/SafeText';
import { messages } from './messages';

type Namespace = Schema['Namespace'];

const find = async (id: string) => (await fetchAll(call('GET', 'namespaces'))).find((each) => each.id === id);

export function NamespacesTab() {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const needs = useNeeds();
  const [editing, setEditing] = useState<Namespace | 'new'>();
  const [removing, setRemoving] = useState<Namespace>();
  const count = (to: '/services' | '/configurations', row: Namespace, value: number | null | undefined) =>
    value == null ? (
      <span className="muted">{common.unknown}</span>
    ) : (
      <Link to={to} search={{ namespace: row.id }}>
        {formatNumber(value)}
      </Link>
    );
  const menu = (row: Namespace) => (
    <Menu
      icon={Ellipsis}
      label={visible(t.actionsOf(row.name))}
      variant="quiet"
      small
      entries={[
        {
          label: row.created ? common.edit : common.create,
          icon: row.created ? Pencil : Plus,
          needs: needs.write(row.may, row.id),
          onAction: () => setEditing(row),
        },
        row.created && {
          label: common.remove,
          icon: Trash2,
          danger: true,
          needs: needs.write(row.may, row.id),
          onAction: () => setRemoving(row),
        },
      ]}
    />
  );
  return (
    <>
      <NameList
        label={t.tabs.namespaces}
        query={useNamespaces()}
        rowKey={(row) => row.id}
        textsOf={(row) => [row.id, row.name]}
        actions={
          <Button variant="primary" icon={Plus} needs={needs.operate()} onPress={() => setEditing('new')}>
            {t.createNamespace}
          </Button>
        }
        columns={[
          {
            header: common.name,
            wrap: true,
            sortBy: (row) => row.name,
            cell: (row) => (
              <>
                <Link to="/" search={{ namespace: row.id }}>
                  <SafeText>{row.name}</SafeText>
                </Link>
                {row.production && <Tag>{common.production}</Tag>}
              </>
            ),
          },
          { header: t.id, width: 320, wrap: true, secondary: true, cell: (row) => <SafeText mono>{row.id}</SafeText> },
          {
            header: t.description,
            secondary: true,
            cell: (row) =>
              row.created ? (
                <SafeText>{row.description}</SafeText>
              ) : (
                <StateBadge tone="neutral">{t.notCreated}</StateBadge>
              ),
          },
          {
            header: t.services,
            sortBy: (row) => row.services,
            width: 100,
            align: 'end',
            secondary: true,
            cell: (row) => count('/services', row, row.services),
          },
          {
            header: t.configurations,
            sortBy: (row) => row.configurations,
            width: 136,
            align: 'end',
            cell: (row) => count('/configurations', row, row.configurations),
          },
          { header: common.actions, width: 80, align: 'end', cell: menu },
        ]}
      />
      {editing && (
        <NamespaceDialog present={editing === 'new' ? undefined : editing} onClose={() => setEditing(undefined)} />
      )}
      {removing && (
        <ActionDialog
          title={visible(t.removeNamed(removing.name))}
          calls={[call('DELETE', 'namespace', { query: { namespace: removing.id } })]}
          verify={async () => !(await find(removing.id))}
          confirm={common.remove}
          danger
          done={t.removed(removing.name)}
          onClose={() => setRemoving(undefined)}
        >
          <p>{t.removeNamespaceText}</p>
        </ActionDialog>
      )}
    </>
  );
}

function NamespaceDialog({ present, onClose }: { present: Namespace | undefined; onClose: () => void }) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const [id, setId] = useState(present?.id ?? '');
  const [name, setName] = useState(present?.name ?? '');
  const [description, setDescription] = useState(present?.description ?? '');
  const [production, setProduction] = useState(present?.production ?? false);
  const isDefault = present?.id === DEFAULT_NAMESPACE;
  const body = {
    name: (!isDefault && name.trim()) || undefined,
    description: isDefault ? undefined : description,
    // A node of an earlier release refuses the field.
    production: production === (present?.production ?? false) ? undefined : production,
  };
  const namespace = id.trim();
  const request = present?.created
    ? call('PUT', 'namespace', { query: { namespace }, body })
    : call('POST', 'namespace', { query: { namespace: namespace || undefined }, body });
  const verify = async () => {
    const found = await find(namespace);
    return (
      found?.created === true &&
      found.name === (body.name ?? found.name) &&
      found.description === description &&
      found.production === production
    );
  };
  return (
    <ActionDialog
      title={present?.created ? visible(t.editNamed(present.name)) : t.createNamespace}
      calls={(isDefault ? body.production !== undefined : namespace || body.name) ? [request] : []}
      verify={namespace ? verify : undefined}
      confirm={present?.created ? common.save : common.create}
      done={t.saved(body.name ?? namespace)}
      onClose={onClose}
    >
      <TextField
        label={t.id}
        mono
        value={id}
        onChange={setId}
        disabled={Boolean(present)}
        autoFocus={!present}
        hint={!present && t.idHint}
      />
      <TextField
        label={common.name}
        value={name}
        onChange={setName}
        placeholder={id}
        disabled={isDefault}
        autoFocus={Boolean(present)}
      />
      <TextField label={t.description} value={description} onChange={setDescription} disabled={isDefault} />
      <Checkbox label={t.markAsProduction} value={production} onChange={setProduction} />
    </ActionDialog>
  );
}
