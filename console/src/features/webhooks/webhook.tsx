// What the list, the drawer and the dialogs of webhooks have in common.
import { Send } from 'lucide-react';
import { useAction } from '@/api/action';
import { call, type Schema } from '@/api/client';
import { fetchAll } from '@/api/paged-list';
import { useMessages } from '@/i18n/messages';
import { StateBadge } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { ActionError } from '@/ui/states';
import { toast } from '@/ui/toast';
import { messages } from './messages';

export type Webhook = Schema['Webhook'];

/** Deliveries make no events. */
export const POLLED = { live: false, pollMs: 3_000 };

export const fetchWebhooks = () => fetchAll(call('GET', 'webhooks'));

export const findWebhook = async (name: string) => (await fetchWebhooks()).find((webhook) => webhook.name === name);

/** The other two chats have their secret in the URL. */
export function hasBotSecret(format: Schema['WebhookFormat']): boolean {
  return format === 'dingtalk' || format === 'feishu';
}

/** The patterns of a filter, such as `prod / * / orders`. Empty when it has none. */
export function patternsOf({ filter }: Webhook): string {
  const lists = [filter.namespaces, filter.groups, filter.names];
  return lists.some((list) => list.length > 0) ? lists.map((list) => list.join(', ') || '*').join(' / ') : '';
}

export function WebhookState({ webhook }: { webhook: Webhook }) {
  const { states } = useMessages(messages);
  if (!webhook.enabled) return <StateBadge tone="warning">{states.disabled}</StateBadge>;
  if (webhook.failures > 0 || webhook.lastAttempt?.error) return <StateBadge tone="bad">{states.failing}</StateBadge>;
  if (!webhook.lastAttempt) return <StateBadge tone="neutral">{states.unused}</StateBadge>;
  return <StateBadge tone="good">{states.working}</StateBadge>;
}

/** The outcome appears among the attempts, and as a toast. */
export function TestButton({ name }: { name: string }) {
  const t = useMessages(messages);
  const action = useAction();
  const send = async () => {
    const [attempt] = (await action.run([call('POST', 'webhook/test', { query: { name } })])) ?? [];
    if (attempt?.error) toast(t.testFailed(attempt.error), 'bad');
    else if (attempt?.warning) toast(t.notUnderstood, 'bad');
    else if (attempt) toast(t.testDelivered(name));
  };
  return (
    <>
      <ActionError error={action.error} />
      <Button variant="primary" icon={Send} pending={action.pending} onPress={send}>
        {t.test}
      </Button>
    </>
  );
}
