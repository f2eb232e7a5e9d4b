// Warns before a change takes the last healthy instances of services out of use.

import { useQueries } from '@tanstack/react-query';
import { call, send } from '@/api/client';
import { FallbackRule, Lending } from '@/features/fallbacks/rules';
import { useMessages } from '@/i18n/messages';
import { nameKey, nameOf, QualifiedName } from '@/ui/links';
import { Banner } from '@/ui/states';
import type { Instance } from './instance';
import { instanceMessages } from './messages';
import { servicesOf } from './targets';

/** Each is one request. */
const MOST_CHECKED = 50;

export function LastInstances({ instances }: { instances: Instance[] }) {
  const t = useMessages(instanceMessages);
  const healthy = instances.filter(({ state }) => state === 'healthy');
  const services = servicesOf(healthy).map(nameOf);
  const answers = useQueries({
    queries: services.slice(0, MOST_CHECKED).map((query) => ({
      queryKey: ['services', query, 'one'],
      queryFn: () => send(call('GET', 'services', { query })),
      meta: { live: services.length === 1 },
    })),
  });
  const emptied = answers
    .flatMap(({ data }) => data?.items[0] ?? [])
    .filter((found) => found.instances.healthy <= healthy.filter((each) => nameKey(each) === nameKey(found)).length);
  const unchecked = services.length - answers.filter(({ error }) => !error).length;
  const only = servicesOf(instances).length === 1 ? emptied[0] : undefined;
  if (only) {
    return (
      <>
        <Banner tone="warning">{t.leavesNone}</Banner>
        <FallbackRule service={nameOf(only)} instances={only.instances.total} />
        <Lending service={nameOf(only)} instances={only.instances.total} />
      </>
    );
  }
  return (
    <>
      {emptied.length > 0 && (
        <Banner tone="warning">
          <p>{t.leavesNoneOf}</p>
          {emptied.map((service) => (
            <p key={nameKey(service)}>
              <QualifiedName name={service} />
            </p>
          ))}
        </Banner>
      )}
      {unchecked > 0 && <Banner tone="warning">{t.notChecked(unchecked)}</Banner>}
    </>
  );
}
