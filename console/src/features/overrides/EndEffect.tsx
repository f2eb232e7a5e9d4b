// What clients get after the end of overrides. An instance can be hidden in several ways at once.

import { call } from '@/api/client';
import { usePagedList } from '@/api/paged-list';
import { useMessages } from '@/i18n/messages';
import { hostAndPort } from '@/text/address';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import { overrideMessages } from './messages';
import { type Override, overrideKey } from './override-key';

/** `ending` hide instances, and are among those that `query` selects. */
export function EndEffect({ ending, query }: { ending: Override[]; query: { ip: string; namespace?: string } }) {
  const t = useMessages(overrideMessages);
  // The instances of another site, as in `prod@west`, have no other overrides here.
  const list = usePagedList(call('GET', 'instances', { query }), { enabled: !query.namespace?.includes('@') });
  const keys = new Set(ending.map(overrideKey));
  const ends = (override: Override) => keys.has(overrideKey(override));
  const concerned = list.data?.filter(({ overrides }) => overrides.some(ends)) ?? [];
  const hidden = concerned.filter(({ overrides, registered }) => {
    const has = (kind: Override['kind']) => overrides.some((each) => each.kind === kind && !ends(each));
    return has('quarantine') || has('disabled') || !(registered.enabled || has('enabled'));
  });
  if (hidden.length > 0) {
    return (
      <Banner tone="warning">
        <SafeText>{t.staysHidden([...new Set(hidden.map(hostAndPort))].join(', '))}</SafeText>
      </Banner>
    );
  }
  return <p>{concerned.length > 0 && !list.hasMore ? t.returns(concerned.length) : t.noLongerHides}</p>;
}
