// Marks a configuration that `rollcall config apply` publishes from a folder.
import { FolderGit2 } from 'lucide-react';
import { call } from '@/api/client';
import { useApi } from '@/api/query';
import { useMessages } from '@/i18n/messages';
import { StateBadge } from '@/ui/Badge';
import { nameOf } from '@/ui/links';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import { eventsOf, type Name } from './data';
import { messages } from './messages';

/** None unless it is managed. */
function useManagedLabel(name: Name): string | undefined {
  const t = useMessages(messages);
  const { data } = useApi(call('GET', 'configuration/baseline', { query: nameOf(name) }), { live: eventsOf(name) });
  if (!data?.after && !data?.before) return undefined;
  return data.owner?.source ? t.managedBy(data.owner.source) : t.managed;
}

export function ManagedBadge({ name }: { name: Name }) {
  const label = useManagedLabel(name);
  return (
    label && (
      <StateBadge tone="info" icon={FolderGit2}>
        <SafeText limit={100}>{label}</SafeText>
      </StateBadge>
    )
  );
}

export function ManagedNotice({ name }: { name: Name }) {
  const t = useMessages(messages);
  const label = useManagedLabel(name);
  return (
    label && (
      <Banner tone="info">
        <SafeText>{t.managedText(label)}</SafeText>
      </Banner>
    )
  );
}
