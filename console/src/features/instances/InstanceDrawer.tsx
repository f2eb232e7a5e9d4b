// One instance: why it is in its state, its values as registered and as clients get them, and its history.

import { Link } from '@tanstack/react-router';
import { useState } from 'react';
import { call } from '@/api/client';
import { useApi } from '@/api/query';
import { overrideMessages } from '@/features/overrides/messages';
import { EndButton, EndOverrideDialog, OverrideKind, Until } from '@/features/overrides/override';
import { type Override, overrideKey } from '@/features/overrides/override-key';
import { EventFeed } from '@/features/timeline/EventFeed';
import { useMessages } from '@/i18n/messages';
import { atAddress } from '@/live/relevance';
import { hostAndPort } from '@/text/address';
import { Drawer } from '@/ui/Dialog';
import { QualifiedName } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { Facts, Section } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Empty, Loaded, MissingNodes } from '@/ui/states';
import { Table } from '@/ui/Table';
import { ActionButtons, useInstanceDialog } from './actions';
import type { Instance, InstanceKey } from './instance';
import { instanceMessages } from './messages';
import { CHECK_POLL_MS, Why } from './Why';

export function InstanceDrawer({ instance: key, onClose }: { instance: InstanceKey; onClose: () => void }) {
  const t = useMessages(instanceMessages);
  const common = useMessages(commonMessages);
  const { cluster, ...query } = key;
  const live = atAddress(key.ip);
  const why = useApi(call('GET', 'why', { query }), { live, pollMs: CHECK_POLL_MS });
  const found = useApi(call('GET', 'instances', { query: key }), { live });
  const explanation = why.data?.items.find((item) => item.cluster === cluster);
  const instance = found.data?.items[0];
  const [dialog, openDialog] = useInstanceDialog();
  const keptBy = instance?.publishers.map(({ kind, node }) => `${t.publishers[kind]} ${node ? t.atNode(node) : ''}`);
  return (
    <Drawer title={<SafeText mono>{hostAndPort(key)}</SafeText>} namespace={key.namespace} onClose={onClose}>
      <Loaded query={why}>
        {({ missing }) => (
          <>
            <MissingNodes missing={missing} />
            {explanation ? <Why explanation={explanation} /> : <Empty title={t.notKnown} />}
          </>
        )}
      </Loaded>
      {instance && (
        <div className="row">
          <ActionButtons instances={[instance]} onAction={openDialog} />
        </div>
      )}
      <Facts
        facts={[
          [common.service, <QualifiedName name={key} />],
          [common.cluster, <SafeText>{cluster}</SafeText>],
          keptBy && [t.publisher, <SafeText multiline>{keptBy.join('\n')}</SafeText>],
          [
            common.address,
            <Link to="/address" search={{ ip: key.ip }}>
              {t.aboutAddress}
            </Link>,
          ],
        ]}
      />
      {instance && <Overrides overrides={instance.overrides} />}
      <Loaded query={found}>{() => instance && <Values instance={instance} />}</Loaded>
      {explanation && (
        <Section title={t.history}>
          <EventFeed events={explanation.events} most={20} exact bare />
        </Section>
      )}
      {dialog}
    </Drawer>
  );
}

function Overrides({ overrides }: { overrides: Override[] }) {
  const t = useMessages(overrideMessages);
  const [ending, setEnding] = useState<Override>();
  return (
    <>
      {overrides.length > 0 && (
        <Section title={t.title}>
          <ul className="override-list">
            {overrides.map((override) => (
              <li key={overrideKey(override)}>
                <div className="grow">
                  <OverrideKind override={override} />
                  <p className="muted">
                    <SafeText>
                      {[override.by, override.reason, override.until && `${t.until} `].filter(Boolean).join(' · ')}
                    </SafeText>
                    {override.until && <Until override={override} />}
                  </p>
                </div>
                <EndButton override={override} onPress={() => setEnding(override)} />
              </li>
            ))}
          </ul>
        </Section>
      )}
      {ending && <EndOverrideDialog override={ending} onClose={() => setEnding(undefined)} />}
    </>
  );
}

function Values({ instance: { registered, effective } }: { instance: Instance }) {
  const t = useMessages(instanceMessages);
  const common = useMessages(commonMessages);
  const [before, after] = [registered, effective].map(({ metadata }) => new Map(Object.entries(metadata)));
  const yesOrNo = (value: boolean) => (value ? common.yes : common.no);
  const rows = [
    { key: 'weight', name: t.weight, from: String(registered.weight), to: String(effective.weight) },
    { key: 'enabled', name: t.enabled, from: yesOrNo(registered.enabled), to: yesOrNo(effective.enabled) },
    ...Object.keys({ ...registered.metadata, ...effective.metadata }).map((name) => ({
      key: `=${name}`,
      name,
      from: before?.get(name),
      to: after?.get(name),
    })),
  ];
  return (
    <Table
      wrap
      label={t.values}
      rows={rows}
      rowKey={(row) => row.key}
      columns={[
        {
          header: t.value,
          width: 110,
          cell: (row) => (
            <span className="muted">
              <SafeText mono={row.key.startsWith('=')}>{row.name}</SafeText>
            </span>
          ),
        },
        { header: t.registered, width: 110, cell: (row) => <SafeText>{row.from ?? '–'}</SafeText> },
        {
          header: t.effective,
          width: 110,
          cell: (row) => (
            <span className={row.from === row.to ? undefined : 'overridden'}>
              <SafeText>{row.to ?? '–'}</SafeText>
            </span>
          ),
        },
      ]}
    />
  );
}
