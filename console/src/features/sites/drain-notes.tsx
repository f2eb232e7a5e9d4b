// What other pages say about drains.
import type { ReactNode } from 'react';
import type { Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { useNamespaceName } from '@/session/namespace';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import { Time } from '@/ui/Time';
import { DrainVerdict } from './drained-calls';
import { siteMessages } from './messages';
import { useDrains } from './polling';

export function DrainNote({ namespace, until }: Schema['Drain']): ReactNode {
  const t = useMessages(siteMessages);
  const nameOf = useNamespaceName();
  return (
    <>
      <SafeText>{t.drainNote(nameOf(namespace))}</SafeText> <Time value={until} exact />{' '}
      <DrainVerdict namespace={namespace} />
    </>
  );
}

/** The drains of a service's namespace, and of its sources. */
export function DrainBanners({ fallback }: { fallback: Schema['ServiceFallback'] }): ReactNode {
  const t = useMessages(siteMessages);
  const { data } = useDrains();
  const own = data?.drains.find(({ namespace }) => namespace === fallback.service.namespace);
  const sources = data?.drainedSources.filter((id) => fallback.remote?.some(({ source }) => source.namespace === id));
  return (
    <>
      {own && (
        <Banner tone="info">
          <DrainNote {...own} />
        </Banner>
      )}
      {sources?.map((source) => (
        <Banner key={source} tone="info">
          <SafeText>{t.drainedSource(source)}</SafeText>
        </Banner>
      ))}
    </>
  );
}
