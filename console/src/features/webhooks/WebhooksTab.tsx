// The list of webhooks, as a tab of the administration.

import { useQuery } from '@tanstack/react-query';
import { Link } from '@tanstack/react-router';
import { Ellipsis, Plus, Webhook as WebhookIcon } from 'lucide-react';
import { useState } from 'react';
import { cacheOptions } from '@/api/query';
import { useNeedsAdministrator } from '@/features/administration/accounts';
import { useAdministrationParams } from '@/features/administration/url';
import { formatNumber, useMessages } from '@/i18n/messages';
import { Button } from '@/ui/Button';
import { Menu } from '@/ui/Menu';
import { commonMessages } from '@/ui/messages';
import { NameList } from '@/ui/NameList';
import { SafeText } from '@/ui/SafeText';
import { Empty } from '@/ui/states';
import type { Column } from '@/ui/Table';
import { Time } from '@/ui/Time';
import { RemoveDialog, RotateDialog, SecretDialog, SkipDialog, SwitchDialog } from './dialogs';
import { effectiveTypes, TYPES } from './event-types';
import { messages } from './messages';
import { WebhookDrawer } from './WebhookDrawer';
import { WebhookForm } from './WebhookForm';
import { fetchWebhooks, hasBotSecret, POLLED, patternsOf, type Webhook, WebhookState } from './webhook';
import './webhooks.css';

const DIALOGS = {
  edit: WebhookForm,
  rotate: RotateDialog,
  switch: SwitchDialog,
  skip: SkipDialog,
  remove: RemoveDialog,
};

type Open =
  { kind: 'add' } | { kind: 'secret'; name: string; secret: string } | { kind: keyof typeof DIALOGS; webhook: Webhook };

function useColumns(setOpen: (open: Open) => void): Column<Webhook>[] {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const link = ({ name }: Webhook) => (
    <Link className="row-name" from="/administration" to="/administration" search={(search) => ({ ...search, name })}>
      <SafeText>{name}</SafeText>
    </Link>
  );
  const events = (webhook: Webhook) => {
    const count = effectiveTypes(webhook.filter.types).length;
    const parts = [count === TYPES.length ? t.allEvents : t.someEvents(count), patternsOf(webhook)];
    return <SafeText>{parts.filter(Boolean).join(' · ')}</SafeText>;
  };
  const menu = (webhook: Webhook) => {
    const entry = (kind: keyof typeof DIALOGS, label: string) => ({
      label,
      onAction: () => setOpen({ kind, webhook }),
    });
    const entries = [
      entry('edit', common.edit),
      (webhook.format === 'standard' || hasBotSecret(webhook.format)) && entry('rotate', t.rotate),
      entry('switch', webhook.enabled ? t.disable : t.enable),
      webhook.failures > 0 && entry('skip', t.skip),
      { ...entry('remove', common.remove), danger: true },
    ];
    return <Menu small variant="quiet" icon={Ellipsis} label={t.actionsOf(webhook.name)} entries={entries} />;
  };
  const last = ({ lastAttempt }: Webhook) => lastAttempt && <Time value={lastAttempt.time} />;
  return [
    { header: common.name, cell: link },
    { header: common.state, width: 116, cell: (webhook) => <WebhookState webhook={webhook} /> },
    { header: t.format, width: 100, secondary: true, cell: ({ format }) => t.formats[format] },
    {
      header: t.receiver,
      secondary: true,
      cell: ({ origin }) => <SafeText>{origin.replace(/^https:\/\//, '')}</SafeText>,
    },
    { header: t.events, secondary: true, cell: events },
    { header: t.queued, width: 80, align: 'end', secondary: true, cell: ({ queued }) => formatNumber(queued) },
    { header: t.lastAttempt, width: 120, secondary: true, cell: last },
    { header: common.actions, width: 80, align: 'end', cell: menu },
  ];
}

function OpenDialog({ open, setOpen }: { open: Open; setOpen: (open?: Open) => void }) {
  const onClose = () => setOpen();
  const onSaved = (name: string, secret?: string | null) =>
    setOpen(secret ? { kind: 'secret', name, secret } : undefined);
  if (open.kind === 'add') return <WebhookForm onSaved={onSaved} onClose={onClose} />;
  if (open.kind === 'secret') return <SecretDialog name={open.name} secret={open.secret} onClose={onClose} />;
  const Chosen = DIALOGS[open.kind];
  return <Chosen webhook={open.webhook} onSaved={onSaved} onClose={onClose} />;
}

export function WebhooksTab() {
  const t = useMessages(messages);
  const needs = useNeedsAdministrator();
  const [params, setParams] = useAdministrationParams();
  const [open, setOpen] = useState<Open>();
  const query = useQuery({ queryKey: ['webhooks', 'all'], queryFn: fetchWebhooks, ...cacheOptions(POLLED) });
  const shown = query.data?.find((webhook) => webhook.name === params.name);
  return (
    <>
      <NameList
        label={t.title}
        query={query}
        rowKey={(webhook) => webhook.name}
        textsOf={(webhook) => [webhook.name, webhook.origin]}
        actions={
          <Button variant="primary" icon={Plus} needs={needs} onPress={() => setOpen({ kind: 'add' })}>
            {t.add}
          </Button>
        }
        empty={
          <Empty icon={WebhookIcon} title={t.none}>
            {t.noneText}
          </Empty>
        }
        columns={useColumns(setOpen)}
      />
      {shown && <WebhookDrawer webhook={shown} onClose={() => setParams({ name: undefined })} />}
      {open && <OpenDialog open={open} setOpen={setOpen} />}
    </>
  );
}
