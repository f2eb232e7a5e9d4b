// The roles of an account, and the holders of a role, in a cell of a table.

import type { Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { Tag } from '@/ui/Badge';
import { SafeText } from '@/ui/SafeText';
import { messages } from './messages';

export function RoleTags({ roles, groupRoles = [] }: { roles: string[]; groupRoles?: Schema['GroupRole'][] }) {
  const t = useMessages(messages);
  const all = new Set([...roles, ...groupRoles.map(({ role, group }) => t.throughGroup(role, group))]);
  if (all.size === 0) return <span className="muted">{t.none}</span>;
  return [...all].map((role) => (
    <Tag key={role}>
      <SafeText>{role}</SafeText>
    </Tag>
  ));
}

export function Names({ names }: { names: string[] }) {
  const t = useMessages(messages);
  return names.length > 0 ? <SafeText>{names.join(', ')}</SafeText> : <span className="muted">{t.nobody}</span>;
}
