// The dialogs that the header of a configuration opens.
import { CloneDialog } from '@/features/configurations/CloneDialog';
import { RemoveDialog } from '@/features/configurations/RemoveDialog';
import { useMessages } from '@/i18n/messages';
import { Button } from '@/ui/Button';
import { Dialog } from '@/ui/Dialog';
import type { Publication } from './Delivery';
import { messages } from './messages';
import { DraftReview } from './review/DraftReview';
import { useConfigurationParams } from './url';
import type { Workbench } from './use-workbench';

export function WorkbenchDialogs({ bench }: { bench: Workbench }) {
  const t = useMessages(messages);
  const [, setParams] = useConfigurationParams();
  const { name, configuration, editing, dialog, closeDialog } = bench;
  const discard = () => {
    editing.discard();
    closeDialog();
  };
  const published = (publication: Publication) => {
    discard();
    bench.setPublication(publication);
    setParams({ create: undefined, line: undefined, ...(publication.isGray && { tab: 'gray' }) });
  };
  const removed = () => {
    bench.setPublication(undefined);
    closeDialog();
  };
  if (bench.merge.dialog) return bench.merge.dialog;
  if (dialog === 'review' && editing.draft) {
    return <DraftReview bench={bench} draft={editing.draft} onPublished={published} onHandedOver={discard} />;
  }
  if (dialog === 'discard') {
    const footer = (
      <>
        <Button autoFocus onPress={closeDialog}>
          {t.keepEditing}
        </Button>
        <Button variant="danger" onPress={discard}>
          {t.discard}
        </Button>
      </>
    );
    return (
      <Dialog title={t.discardTitle} namespace={name.namespace} footer={footer} onClose={closeDialog}>
        <p>{t.discardText}</p>
      </Dialog>
    );
  }
  if (dialog === 'clone') return <CloneDialog originals={[name]} onClose={closeDialog} />;
  if (dialog === 'remove')
    return (
      <RemoveDialog
        namespace={name.namespace}
        targets={configuration ? [configuration] : []}
        onDone={removed}
        onClose={closeDialog}
      />
    );
  return null;
}
