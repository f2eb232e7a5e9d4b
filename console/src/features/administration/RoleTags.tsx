// The roles of an account in a cell of a table.
import { useMessages } from '@/i18n/messages';
import { Tag } from '@/ui/Badge';
import { SafeText } from '@/ui/SafeText';
import { messages } from './messages';

export function RoleTags({ roles }: { roles: string[] }) {
  const t = useMessages(messages);
  if (roles.length === 0) return <span className="muted">{t.none}</span>;
  return roles.map((role) => (
    <Tag key={role}>
      <SafeText>{role}</SafeText>
    </Tag>
  ));
}
