// Asks before a dialog closes with edits, which are stored nowhere.
import { useState } from 'react';
import { messages } from '@/features/configuration/messages';
import { useMessages } from '@/i18n/messages';
import { Button } from '@/ui/Button';
import { Dialog } from '@/ui/Dialog';
import { changeMessages } from '../messages';

export function useGuardedClose(hasEdits: boolean, onClose: () => void) {
  const [t, words] = [useMessages(changeMessages), useMessages(messages)];
  const [isAsking, setAsking] = useState(false);
  const stay = () => setAsking(false);
  const footer = (
    <>
      <Button autoFocus onPress={stay}>
        {words.keepEditing}
      </Button>
      <Button variant="danger" onPress={onClose}>
        {words.discard}
      </Button>
    </>
  );
  return {
    close: hasEdits ? () => setAsking(true) : onClose,
    question: isAsking && (
      <Dialog title={t.discardTitle} size="narrow" footer={footer} onClose={stay}>
        <p>{words.discardText}</p>
      </Dialog>
    ),
  };
}
