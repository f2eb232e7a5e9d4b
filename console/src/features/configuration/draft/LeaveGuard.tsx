// Asks before the user leaves a draft. Closing the tab would lose it.
import { useBlocker } from '@tanstack/react-router';
import { useMessages } from '@/i18n/messages';
import { Button } from '@/ui/Button';
import { Dialog } from '@/ui/Dialog';
import { messages } from '../messages';
import { type DraftState, hasChanges } from './use-draft';

const NAMING_PARAMETERS = ['namespace', 'group', 'name', 'gray'];

function placeOf({ pathname, search }: { pathname: string; search: object }): string {
  return JSON.stringify([pathname, ...NAMING_PARAMETERS.map((key) => (search as Record<string, unknown>)[key])]);
}

export function LeaveGuard({ editing, namespace }: { editing: DraftState; namespace: string }) {
  const t = useMessages(messages);
  const { proceed, reset } = useBlocker({
    shouldBlockFn: ({ current, next }) => placeOf(current) !== placeOf(next) && hasChanges(editing.flush()),
    enableBeforeUnload: () => hasChanges(editing.flush()),
    withResolver: true,
  });
  if (!proceed || !reset) return null;
  const footer = (
    <>
      <Button autoFocus onPress={reset}>
        {t.keepEditing}
      </Button>
      <Button variant={editing.isStored ? 'primary' : 'danger'} onPress={proceed}>
        {t.leave}
      </Button>
    </>
  );
  return (
    <Dialog title={t.leaveTitle} namespace={namespace} footer={footer} onClose={reset}>
      <p>{editing.isStored ? t.leaveText : t.discardText}</p>
    </Dialog>
  );
}
