// Hides an instance of another site from the callers of this cluster.
import type { ReactNode } from 'react';
import { call, type Schema } from '@/api/client';
import { useChangeForm } from '@/features/instances/ChangeDialog';
import { instanceMessages } from '@/features/instances/messages';
import { useMessages } from '@/i18n/messages';
import { hostAndPort } from '@/text/address';
import { ActionDialog } from '@/ui/ActionDialog';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import { fallbackMessages } from './messages';

interface Props {
  instance: Schema['BorrowedInstance'];
  isLast: boolean;
  onClose: () => void;
}

export function QuarantineDialog({ instance, isLast, onClose }: Props): ReactNode {
  const t = useMessages(fallbackMessages);
  const { titles, actions, changed } = useMessages(instanceMessages);
  const { body, fields } = useChangeForm('quarantine', []);
  const { service, ip, port, cluster } = instance;
  return (
    <ActionDialog
      title={<SafeText>{titles.quarantine(hostAndPort(instance))}</SafeText>}
      namespace={service.namespace}
      confirm={actions.quarantine}
      calls={
        body ? [call('PATCH', 'instances', { body: { ...body, instances: [{ ...service, ip, port, cluster }] } })] : []
      }
      done={changed(1)}
      onClose={onClose}
    >
      <p className="muted">{t.quarantineHint}</p>
      {isLast && <Banner tone="warning">{t.isLast}</Banner>}
      {fields}
    </ActionDialog>
  );
}
