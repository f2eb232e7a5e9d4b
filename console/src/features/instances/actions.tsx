// The buttons for one or many instances, and the dialogs that they open.
import { Ban, CirclePause, CirclePlay, Pencil, Scale, Tags, Trash2 } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { useMessages } from '@/i18n/messages';
import { useNeeds } from '@/session/session';
import { Button } from '@/ui/Button';
import { commonMessages } from '@/ui/messages';
import { AddInstanceDialog } from './AddInstanceDialog';
import { ChangeDialog } from './ChangeDialog';
import type { Instance } from './instance';
import { instanceMessages } from './messages';
import { RemoveDialog } from './RemoveDialog';
import type { Change } from './use-change-form';

type Action = Change | 'edit' | 'remove';
type OpenDialog = (action: Action, instances: Instance[]) => void;

const ICONS = { enable: CirclePlay, disable: CirclePause, quarantine: Ban, weight: Scale, metadata: Tags };

export function useInstanceDialog(onDone?: () => void): [ReactNode, OpenDialog] {
  const [open, setOpen] = useState<{ action: Action; instances: Instance[] }>();
  const props = { instances: open?.instances ?? [], onDone, onClose: () => setOpen(undefined) };
  const [first] = props.instances;
  const dialogOf = (action: Action) => {
    if (action === 'edit')
      return first && <AddInstanceDialog service={first} instance={first} onClose={props.onClose} />;
    return action === 'remove' ? <RemoveDialog {...props} /> : <ChangeDialog change={action} {...props} />;
  };
  const dialog = open && dialogOf(open.action);
  return [dialog, (action, instances) => setOpen({ action, instances })];
}

export function ActionButtons({ instances, onAction }: { instances: Instance[]; onAction: OpenDialog }) {
  const t = useMessages(instanceMessages);
  const common = useMessages(commonMessages);
  const needs = useNeeds();
  const denied = instances.find((instance) => !instance.may.write);
  const write = denied ? needs.write(denied.may, denied.namespace) : false;
  const isHidden = ({ state }: Instance) => state === 'disabled' || state === 'quarantined';
  const button = (change: Change, right = write) => (
    <Button icon={ICONS[change]} needs={right} onPress={() => onAction(change, instances)}>
      {t.actions[change]}
    </Button>
  );
  return (
    <>
      {instances.some(isHidden) &&
        button('enable', write || (instances.some(({ state }) => state === 'quarantined') && needs.operate()))}
      {!instances.every(isHidden) && button('disable')}
      {instances.some(({ state }) => state !== 'quarantined') && button('quarantine', needs.operate())}
      {button('weight')}
      {button('metadata')}
      {instances.length === 1 && instances.every(({ persistent, mirrored }) => persistent && !mirrored) && (
        <Button icon={Pencil} label={common.edit} needs={write} onPress={() => onAction('edit', instances)} />
      )}
      <Button icon={Trash2} label={common.remove} needs={write} onPress={() => onAction('remove', instances)} />
    </>
  );
}
