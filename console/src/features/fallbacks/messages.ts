// Words about fallback rules and borrowed instances.
import { defineMessages, formatNumber, plural } from '@/i18n/messages';

export const fallbackMessages = defineMessages({
  en: {
    borrowed: 'Borrowed instances',
    source: 'Borrowed from',
    none: 'Nothing is borrowed now',
    sends: (rule: string, sources: string[], least: number) =>
      `The fallback rule ${rule} sends calls to ${sources.join(', then ')} while this service has ${
        least === 1 ? 'no usable instance' : `fewer than ${formatNumber(least)} usable instances`
      }.`,
    exempts: (rule: string) => `The fallback rule ${rule} lets this service borrow nothing.`,
    stale: 'Stale',
    siteStates: {
      stale: (source: string) =>
        `${source} is stale: this node gets no current lists from its site. Its addresses may be dead, so it lends only while callers would have nothing else to call. See “rollcall sites list”.`,
      missing: (source: string) =>
        `${source} is missing, and lends nothing: its site is not set, or this node has not read it within 24 hours. See “rollcall sites list”.`,
    },
    quarantined: (source: string, addresses: string) => `A quarantine in this cluster hides ${addresses} of ${source}.`,
    quarantineHint: 'Only the callers of this cluster no longer get it. You can end this under Overrides.',
    isLast: 'This is the last borrowed instance, so callers may be left with none.',
    lendsNow: (rules: string) =>
      `Its instances are lent now, to callers who are not among its subscribers. Fallback rules: ${rules}.`,
    standsBy: (rules: string) => `It stands by for these fallback rules, and lends nothing there now: ${rules}.`,
    unnamed: (count: number) => `It is a source of ${plural(count, 'fallback rule')} not shown here.`,
    lent: (rules: string) =>
      `These fallback rules have a source here, so readers of their services may get the instances too: ${rules}`,
  },
  zh: {
    borrowed: '借用的实例',
    source: '来源',
    none: '当前没有借用实例',
    sends: (rule, sources, least) =>
      `此服务的可用实例少于 ${formatNumber(least)} 个时，兜底规则 ${rule} 会依次借用 ${sources.join('、')} 的实例。`,
    exempts: (rule) => `兜底规则 ${rule} 禁止此服务借用实例。`,
    stale: '已过时',
    siteStates: {
      stale: (source) =>
        `${source} 已过时：此节点无法从其站点获得最新列表。其地址可能已失效，仅在调用方没有其他实例可调用时才会借用。参见“rollcall sites list”。`,
      missing: (source) =>
        `${source} 缺失，不提供任何实例：其站点尚未设置，或此节点在 24 小时内未能读取。参见“rollcall sites list”。`,
    },
    quarantined: (source, addresses) => `${source} 的 ${addresses} 已在本集群中被隔离。`,
    quarantineHint: '仅本集群的调用方不再获得该实例。可在“人工干预”页面结束隔离。',
    isLast: '这是最后一个借用的实例，调用方可能没有实例可用。',
    lendsNow: (rules) => `此服务的实例正被借用，借用方不计入其订阅者。兜底规则：${rules}。`,
    standsBy: (rules) => `此服务是以下兜底规则的备用来源，当前未被其借用：${rules}。`,
    unnamed: (count) => `有 ${formatNumber(count)} 条未在此显示的兜底规则以此服务为来源。`,
    lent: (rules) => `以下兜底规则以此处为来源，能读取其服务的账号也可能获得这些实例：${rules}`,
  },
});
