// The fallback rules that concern a service, as banners.
import type { ReactNode } from 'react';
import { call, type Schema } from '@/api/client';
import { useApi } from '@/api/query';
import { scanOptions } from '@/features/service/scan-options';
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

const labelOf = (rule: Schema['Fallback']): string => `${rule.namespace}/${rule.group ?? '*'}/${rule.service ?? '*'}`;

/** Shares its request with the warnings of the service. */
export function useFallbackRule({ service, instances }: ServiceProps): Schema['Fallback'] | undefined {
  const { data } = useApi(call('GET', 'why', { query: { ...service, limit: 1 } }), scanOptions(service, instances));
  return data?.services[0]?.fallback?.rule;
}

export function FallbackRule(props: ServiceProps): ReactNode {
  const t = useMessages(fallbackMessages);
  const rule = useFallbackRule(props);
  if (!rule) return null;
  const sources = rule.sources.map(({ namespace, group }) => (group ? `${namespace}/${group}` : namespace));
  const text = sources.length > 0 ? t.sends(labelOf(rule), sources, rule.minInstances) : t.exempts(labelOf(rule));
  return (
    <Banner tone="neutral">
      <SafeText>{text}</SafeText>
    </Banner>
  );
}

/** The rules with a source in a group. */
export function LendingRules({ namespace, group }: Omit<Schema['Name'], 'name'>): ReactNode {
  const t = useMessages(fallbackMessages);
  const { data } = useApi(call('GET', 'fallbacks', { query: { limit: MOST_RULES } }), { live: false });
  const rules = data?.items.filter((rule) =>
    rule.sources.some((source) => source.namespace === namespace && (source.group ?? rule.group ?? group) === group),
  );
  if (!rules?.length) return null;
  return (
    <Banner tone="warning">
      <SafeText>{t.lent(rules.map(labelOf).join(', '))}</SafeText>
    </Banner>
  );
}
