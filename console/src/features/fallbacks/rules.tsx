// The fallback rules that concern a service, as banners.
import type { ReactNode } from 'react';
import { call, type Schema } from '@/api/client';
import { useApi } from '@/api/query';
import { scanOptions } from '@/features/service/scan-options';
import { DrainBanners } from '@/features/sites/drain-notes';
import { useMessages } from '@/i18n/messages';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import { fallbackMessages } from './messages';

export interface ServiceProps {
  service: Schema['Name'];
  /** The number of its registered instances. */
  instances: number;
}

const MOST_RULES = 1_000;

export const labelOf = (rule: Schema['Fallback']): string =>
  `${rule.namespace}/${rule.group ?? '*'}/${rule.service ?? '*'}`;

/** `NAMESPACE[/GROUP][@SITE]`. Reports have the site in the namespace, as in `prod@west`. */
export function placeOf(source: Schema['FallbackSource']): string {
  const [namespace, site = source.site] = source.namespace.split('@');
  return [namespace, source.group && `/${source.group}`, site && `@${site}`].join('');
}

/** Shares its request with the warnings of the service. */
function useExplanation({ service, instances }: ServiceProps): Schema['ServiceExplanation'] | undefined {
  const { data } = useApi(call('GET', 'why', { query: { ...service, limit: 1 } }), scanOptions(service, instances));
  return data?.services[0];
}

export function useFallbackRule(props: ServiceProps): Schema['Fallback'] | undefined {
  return useExplanation(props)?.fallback?.rule;
}

export function FallbackRule(props: ServiceProps): ReactNode {
  const t = useMessages(fallbackMessages);
  const fallback = useExplanation(props)?.fallback;
  if (!fallback) return null;
  const { rule, remote = [] } = fallback;
  const obstacles = remote.flatMap(({ source, site, quarantined }) => [
    ...(site.state === 'current' ? [] : [t.siteStates[site.state](placeOf(source))]),
    ...(quarantined.length === 0 ? [] : [t.quarantined(placeOf(source), quarantined.join(', '))]),
  ]);
  const sources = rule.sources.map(placeOf);
  const text = sources.length > 0 ? t.sends(labelOf(rule), sources, rule.minInstances) : t.exempts(labelOf(rule));
  return (
    <>
      <Banner tone="neutral">
        <SafeText>{text}</SafeText>
      </Banner>
      {remote.length > 0 && <DrainBanners fallback={fallback} />}
      {obstacles.map((obstacle) => (
        <Banner key={obstacle} tone="warning">
          <SafeText>{obstacle}</SafeText>
        </Banner>
      ))}
    </>
  );
}

/** The rules that have this service as a source. */
export function Lending(props: ServiceProps): ReactNode {
  const t = useMessages(fallbackMessages);
  const lending = useExplanation(props)?.lending;
  if (!lending) return null;
  const { active, idle, unnamed } = lending;
  const sentences = [
    active.length > 0 && t.lendsNow(active.map(labelOf).join(', ')),
    idle.length > 0 && t.standsBy(idle.map(labelOf).join(', ')),
    unnamed > 0 && t.unnamed(unnamed),
  ];
  return (
    <Banner tone={active.length > 0 ? 'warning' : 'neutral'}>
      <SafeText>{sentences.filter(Boolean).join(' ')}</SafeText>
    </Banner>
  );
}

/** The rules with a source in a group. */
export function LendingRules({ namespace, group }: Omit<Schema['Name'], 'name'>): ReactNode {
  const t = useMessages(fallbackMessages);
  const { data } = useApi(call('GET', 'fallbacks', { query: { limit: MOST_RULES } }), { live: false });
  const rules = data?.items.filter((rule) =>
    rule.sources.some(
      (source) => !source.site && source.namespace === namespace && (source.group ?? rule.group ?? group) === group,
    ),
  );
  if (!rules?.length) return null;
  return (
    <Banner tone="warning">
      <SafeText>{t.lent(rules.map(labelOf).join(', '))}</SafeText>
    </Banner>
  );
}
