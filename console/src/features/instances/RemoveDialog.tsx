// Deregisters instances, after showing who subscribes to them.

import { call } from '@/api/client';
import { SubscriberTable, useSubscribers } from '@/features/clients/SubscriberTable';
import { useMessages } from '@/i18n/messages';
import { hostAndPort } from '@/text/address';
import { ActionDialog } from '@/ui/ActionDialog';
import { nameKey, nameOf } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { SafeText } from '@/ui/SafeText';
import { ifMatchOf } from '@/ui/shown';
import { Banner } from '@/ui/states';
import { type Instance, keyOf } from './instance';
import { instanceMessages } from './messages';
import { Remaining, useEffectOf } from './Remaining';
import { namespacesOf, readAgain, servicesOf, Targets, useShownInstances } from './targets';

/** Each table asks all members. */
const MOST_SERVICES_SHOWN = 5;

interface Props {
  instances: Instance[];
  onDone?: () => void;
  onClose: () => void;
}

export function RemoveDialog({ onDone, onClose, ...props }: Props) {
  const [instances, shown] = useShownInstances(props.instances);
  const t = useMessages(instanceMessages);
  const common = useMessages(commonMessages);
  const [first] = instances;
  const isConnected = instances.some(({ publishers }) =>
    publishers.some(({ kind, orphan }) => kind === 'connection' && !orphan),
  );
  const isMirrored = instances.some(({ mirrored, persistent }) => mirrored && !persistent);
  const obstacle = isConnected ? t.connected : isMirrored && t.keptByNacos;
  const effect = useEffectOf(instances, obstacle ? undefined : { action: 'disable' });
  return (
    <ActionDialog
      danger
      title={
        <SafeText>
          {t.removeTitle(first && instances.length === 1 ? hostAndPort(first) : t.instances(instances.length))}
        </SafeText>
      }
      namespace={namespacesOf(instances)}
      confirm={common.remove}
      calls={
        obstacle
          ? []
          : instances.map((instance) =>
              call('DELETE', 'instance', { query: { ...keyOf(instance), ...ifMatchOf(instance) } }),
            )
      }
      shown={shown}
      typedCount={instances.length}
      verify={async () => (await readAgain(instances)).length === 0}
      done={t.removed(instances.length)}
      onDone={() => {
        onDone?.();
        onClose();
      }}
      onClose={onClose}
    >
      <Targets instances={instances} />
      {obstacle ? <Banner tone="warning">{obstacle}</Banner> : <p className="muted">{t.removeHint}</p>}
      <Remaining effect={effect} />
      {servicesOf(instances)
        .slice(0, MOST_SERVICES_SHOWN)
        .map((service) => (
          <Subscribers key={nameKey(service)} service={service} />
        ))}
    </ActionDialog>
  );
}

function Subscribers({ service }: { service: Instance }) {
  return <SubscriberTable list={useSubscribers(nameOf(service))} by="client" compact />;
}
