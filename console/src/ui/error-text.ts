// What went wrong, in the language of the user.
import { ApiError } from '@/api/client';
import { refusalText } from '@/i18n/error-details';
import { defineMessages, language, useMessages } from '@/i18n/messages';

const codeMessages = defineMessages<Record<ApiError['code'], string>>({
  en: {
    noAnswer: 'The node does not answer.',
    notApplied: 'The node did not answer. The page has read again: the change was not made.',
    outcomeUnknown: 'The node did not answer, so the change may have been made. Check the page before you try again.',
    invalid: 'The input breaks a rule.',
    unauthenticated: 'The sign-in is missing or not valid.',
    forbidden: 'You have no right to do this.',
    originNotAllowed: 'Under this host name you need to sign in.',
    notFound: 'This does not exist.',
    unknownPath: 'The node does not know this call. It may be of an older version.',
    methodNotAllowed: 'The node does not take this call.',
    timeout: 'The request has not arrived in time.',
    conflict: 'This exists already, is in use, or has changed.',
    tooLarge: 'This is above a limit.',
    tooManyLogins: 'Too many wrong passwords. Try again later.',
    unavailable: 'The node cannot do this now. Try again.',
    internal: 'The node has failed. Its log has the reason.',
  },
  zh: {
    noAnswer: '节点没有响应。',
    notApplied: '节点没有响应。页面已重新读取：变更未生效。',
    outcomeUnknown: '节点没有响应，变更可能已生效。请先核对页面再重试。',
    invalid: '输入不符合要求。',
    unauthenticated: '未登录，或登录信息无效。',
    forbidden: '你没有执行此操作的权限。',
    originNotAllowed: '在此域名下需要先登录。',
    notFound: '要访问的内容不存在。',
    unknownPath: '节点不支持此请求，它的版本可能较旧。',
    methodNotAllowed: '节点不接受此请求。',
    timeout: '请求超时。',
    conflict: '该内容已存在、正在使用或已被修改。',
    tooLarge: '超出了限制。',
    tooManyLogins: '密码错误次数过多，请稍后再试。',
    unavailable: '节点暂时无法处理，请重试。',
    internal: '节点内部错误，原因见节点日志。',
  },
});

/** A message without a translation follows the sentence for its code, because it names the item and the rule. */
export function useErrorText(): (error: unknown) => string {
  const [t, chosen] = [useMessages(codeMessages), language.use()];
  return (error) => {
    if (!(error instanceof ApiError)) return error instanceof Error ? error.message : String(error);
    if (error.status === 0) return t[error.code];
    return refusalText(error, chosen) ?? `${t[error.code] ?? t.internal}\n${error.message}`;
  };
}
