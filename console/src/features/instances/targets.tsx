// The instances that a dialog is about.

import { call, type QueryOf } from '@/api/client';
import { fetchAll, MAX_ROWS } from '@/api/paged-list';
import { useOverrideText } from '@/features/overrides/override';
import { useMessages } from '@/i18n/messages';
import { hostAndPort } from '@/text/address';
import { pairsLine } from '@/text/pairs';
import { Tag } from '@/ui/Badge';
import { nameKey, nameOf, QualifiedName } from '@/ui/links';
import { SafeText } from '@/ui/SafeText';
import { type Fact, useShown } from '@/ui/shown';
import { type Instance, rowKeyOf } from './instance';
import { instanceMessages } from './messages';
import './instances.css';

const MOST_NAMED = 8;
/** Services that are read at once. */
const AT_A_TIME = 20;

/** One instance of each service. */
export function servicesOf(instances: Instance[]): Instance[] {
  return [...new Map(instances.map((instance) => [nameKey(instance), instance])).values()];
}

export const namespacesOf = (instances: Instance[]): string[] => instances.map(({ namespace }) => namespace);

/** All instances of some services of a namespace, and perhaps more. For many services, its whole list takes fewer requests. */
async function instancesOf(namespace: string, services: Instance[]): Promise<Instance[]> {
  const read = (query: QueryOf<'instances'>) => fetchAll(call('GET', 'instances', { query }));
  const whole = services.length > AT_A_TIME ? await read({ namespace }) : undefined;
  if (whole && whole.length < MAX_ROWS) return whole;
  const found: Instance[] = [];
  for (let from = 0; from < services.length; from += AT_A_TIME)
    found.push(
      ...(
        await Promise.all(
          services
            .slice(from, from + AT_A_TIME)
            .map(nameOf)
            .map(read),
        )
      ).flat(),
    );
  return found;
}

/** The instances as they are now. Those that are gone are left out. */
export async function readAgain(instances: Instance[]): Promise<Instance[]> {
  const keys = new Set(instances.map(rowKeyOf));
  const found: Instance[] = [];
  const services = servicesOf(instances);
  for (const namespace of new Set(namespacesOf(services)))
    found.push(
      ...(await instancesOf(
        namespace,
        services.filter((service) => service.namespace === namespace),
      )),
    );
  return found.filter((instance) => keys.has(rowKeyOf(instance)));
}

/** The instances of a dialog. When it asks again, it goes on with those that are left. */
export function useShownInstances(first: Instance[]) {
  const t = useMessages(instanceMessages);
  const overrideText = useOverrideText();
  const registered = ({ registered: { weight, enabled, metadata } }: Instance) =>
    [`${t.weight} ${weight}`, !enabled && t.states.disabled, pairsLine(metadata)].filter(Boolean).join(', ');
  const hasSeveralPlaces = new Set(first.map((each) => nameKey(each) + each.cluster)).size > 1;
  const label = (each: Instance) => hostAndPort(each) + (hasSeveralPlaces ? ` · ${each.name} · ${each.cluster}` : '');
  return useShown(first, {
    read: async (former) => {
      const left = await readAgain(former);
      return left.length > 0 ? left : undefined;
    },
    facts: (all) =>
      all.flatMap((each): Fact[] => [
        [`${label(each)} · ${t.registered}`, registered(each)],
        [`${label(each)} · ${t.overrides}`, each.overrides.map(overrideText).join('; ')],
      ]),
  });
}

export function Targets({ instances }: { instances: Instance[] }) {
  return (
    <div className="row targets">
      {instances.slice(0, MOST_NAMED).map((instance) => (
        <Tag key={rowKeyOf(instance)}>
          <QualifiedName name={instance} /> · <SafeText mono>{hostAndPort(instance)}</SafeText>
        </Tag>
      ))}
      {instances.length > MOST_NAMED && <Tag>+{instances.length - MOST_NAMED}</Tag>}
    </div>
  );
}
