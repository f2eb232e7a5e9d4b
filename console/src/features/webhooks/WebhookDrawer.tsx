// One webhook with its last attempts.

import { call, type Schema } from '@/api/client';
import { useApi } from '@/api/query';
import { formatNumber, useMessages } from '@/i18n/messages';
import { StateBadge } from '@/ui/Badge';
import { Drawer } from '@/ui/Dialog';
import { commonMessages } from '@/ui/messages';
import { Facts, Section } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Loaded } from '@/ui/states';
import { Time } from '@/ui/Time';
import { effectiveTypes } from './event-types';
import { messages } from './messages';
import { WebhookWarnings } from './warnings';
import { POLLED, TestButton, type Webhook, WebhookState } from './webhook';

function Attempt({ attempt }: { attempt: Schema['WebhookAttempt'] }) {
  const t = useMessages(messages);
  return (
    <li>
      <StateBadge tone={attempt.error ? 'bad' : 'good'}>{attempt.error ? t.failed : t.delivered}</StateBadge>
      <span>
        <SafeText mono>{attempt.eventType}</SafeText> {attempt.events > 1 && t.andMore(attempt.events - 1)}
      </span>
      <Time value={attempt.time} />
      {attempt.error && (
        <p>
          <SafeText multiline>{attempt.error}</SafeText>
        </p>
      )}
      <p className="muted">
        <SafeText multiline>{[attempt.node, attempt.took, attempt.eventId].join(' · ')}</SafeText>
      </p>
    </li>
  );
}

export function WebhookDrawer({ webhook, onClose }: { webhook: Webhook; onClose: () => void }) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const { name, filter } = webhook;
  const attempts = useApi(call('GET', 'webhook/attempts', { query: { name } }), POLLED);
  const lines = (texts: string[]) => <SafeText multiline>{texts.join('\n') || common.all}</SafeText>;
  const time = (value: string) => <Time exact value={value} />;
  return (
    <Drawer title={name} footer={<TestButton name={name} />} onClose={onClose}>
      <WebhookWarnings name={name} />
      <Facts
        facts={[
          [common.state, <WebhookState key="state" webhook={webhook} />],
          [t.receiver, lines([webhook.origin])],
          [t.format, t.formats[webhook.format]],
          webhook.prefix !== '' && [t.prefix, lines([webhook.prefix])],
          webhook.format !== 'standard' && [t.language, t.languages[webhook.language ?? 'en']],
          [t.events, lines(effectiveTypes(filter.types).map((type) => t.types[type]))],
          [t.namespaces, lines(filter.namespaces)],
          [t.groups, lines(filter.groups)],
          [t.names, lines(filter.names)],
          [t.queued, formatNumber(webhook.queued)],
          webhook.dropped > 0 && [t.dropped, formatNumber(webhook.dropped)],
          webhook.retryAt ? [t.nextAttempt, time(webhook.retryAt)] : null,
          webhook.formerSecretUntil ? [t.formerSecret, time(webhook.formerSecretUntil)] : null,
        ]}
      />
      <Section title={t.attempts}>
        <Loaded query={attempts}>
          {({ items }) =>
            items.length === 0 ? (
              <p className="muted">{t.noAttempts}</p>
            ) : (
              <ol className="attempts" aria-label={t.attempts}>
                {items.map((attempt) => (
                  <Attempt key={attempt.time + attempt.eventId} attempt={attempt} />
                ))}
              </ol>
            )
          }
        </Loaded>
      </Section>
    </Drawer>
  );
}
