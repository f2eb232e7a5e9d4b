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
    lendsNow: (rules) => `此服务的实例正被借用，借用方不计入其订阅者。兜底规则：${rules}。`,
    standsBy: (rules) => `此服务是以下兜底规则的备用来源，当前未被其借用：${rules}。`,
    unnamed: (count) => `有 ${formatNumber(count)} 条未在此显示的兜底规则以此服务为来源。`,
    lent: (rules) => `以下兜底规则以此处为来源，能读取其服务的账号也可能获得这些实例：${rules}`,
  },
});
