// Says that the undo of one file would split the set that has changed it.
import { Link } from '@tanstack/react-router';
import type { Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { Banner } from '@/ui/states';
import { fileCount, isSeveral } from './files';
import { changeMessages } from './messages';

export function PartOfSet({ change, version }: { change: Schema['Change']; version: string }) {
  const t = useMessages(changeMessages);
  if (!isSeveral(change)) return null;
  const search = { namespace: change.namespace, tab: 'changes', change: change.id } as const;
  const link = (
    <Link className="button small" to="/configurations" search={search}>
      {t.undoAllIn(change.id)}
    </Link>
  );
  return (
    <Banner tone="warning" action={link}>
      {t.partOfSet(version, fileCount(change))}
    </Banner>
  );
}
