// All about one IP address or network: what it registers and uses, and why its instances are gone.

import { useSearch } from '@tanstack/react-router';
import { Ban } from 'lucide-react';
import { call, type Schema } from '@/api/client';
import { type PagedList, usePagedList, useWholeList } from '@/api/paged-list';
import { useApi } from '@/api/query';
import { ClientTable } from '@/features/clients/ClientTable';
import { clientMessages } from '@/features/clients/messages';
import { SubscriberTable, useSubscribers } from '@/features/clients/SubscriberTable';
import { useInstanceDialog } from '@/features/instances/actions';
import { type Instance, InstanceLink, InstanceState, rowKeyOf } from '@/features/instances/instance';
import { instanceMessages } from '@/features/instances/messages';
import { CHECK_POLL_MS, Why } from '@/features/instances/Why';
import { EventTable } from '@/features/timeline/EventTable';
import { timelineMessages } from '@/features/timeline/messages';
import { useMessages } from '@/i18n/messages';
import { atAddress } from '@/live/relevance';
import { useNeeds } from '@/session/session';
import { hostAndPort } from '@/text/address';
import { Button } from '@/ui/Button';
import { ListTable } from '@/ui/ListTable';
import { ConfigurationLink, nameKey, ServiceLink } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { MetadataTags } from '@/ui/metadata';
import { Page, Section } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Loaded } from '@/ui/states';
import { Time } from '@/ui/Time';
import { EndQuarantines } from './EndQuarantines';
import { addressMessages } from './messages';

const MOST_EXPLAINED = 3;

export function AddressPage() {
  const { ip = '' } = useSearch({ from: '/address' });
  return <Address key={ip} ip={ip} />;
}

function Address({ ip }: { ip: string }) {
  const t = useMessages(addressMessages);
  const needs = useNeeds();
  const instances = usePagedList(call('GET', 'instances', { query: { ip } }), { live: atAddress(ip) });
  const clients = usePagedList(call('GET', 'clients', { query: { ip } }), { live: atAddress(ip), pollMs: 5_000 });
  const subscriptions = useSubscribers({ ip }, 5_000);
  const [dialog, openDialog] = useInstanceDialog();
  // The journal knows single addresses only.
  const isNetwork = ip.includes('/');
  const isEmpty = (list: PagedList<unknown>) =>
    list.data?.length === 0 && !list.hasMore && !list.error && list.missing.length === 0;
  const lacks = {
    instances: isEmpty(instances),
    subscriptions: isEmpty(subscriptions),
    listeners: isEmpty({ ...clients, data: clients.data?.flatMap((client) => client.listens) }),
    connections: isEmpty(clients),
  };
  const lacking = (Object.keys(lacks) as (keyof typeof lacks)[]).filter((part) => lacks[part]);
  const whole = useWholeList(instances, (all) => openDialog('quarantine', all));
  const quarantine = (
    <>
      <EndQuarantines ip={ip} />
      <Button
        icon={Ban}
        needs={needs.operate()}
        disabled={!instances.data?.length || instances.isFull}
        pending={whole.pending}
        onPress={whole.start}
      >
        {t.quarantineAll}
      </Button>
    </>
  );
  return (
    <Page title={ip} description={t.description} actions={quarantine}>
      {!isNetwork && <Explanations ip={ip} />}
      {lacking.length > 0 && <p className="muted">{t.hasNothing(lacking.map((part) => t.nothing[part]))}</p>}
      {!lacks.instances && (
        <Section title={t.registers}>
          <Registered list={instances} />
        </Section>
      )}
      {!(lacks.subscriptions && lacks.listeners) && (
        <div className="halves">
          {!lacks.subscriptions && (
            <Section title={t.subscribes}>
              <SubscriberTable list={subscriptions} by="service" compact empty={false} />
            </Section>
          )}
          {!lacks.listeners && (
            <Section title={t.listens}>
              <Listened clients={clients} />
            </Section>
          )}
        </div>
      )}
      {!lacks.connections && (
        <Section title={t.connections}>
          <ClientTable list={clients} empty={false} />
        </Section>
      )}
      {!isNetwork && <History ip={ip} />}
      {dialog}
    </Page>
  );
}

/** The instances that clients cannot call. */
function Explanations({ ip }: { ip: string }) {
  const t = useMessages(addressMessages);
  const why = useApi(call('GET', 'why', { query: { ip } }), { live: atAddress(ip), pollMs: CHECK_POLL_MS });
  return (
    <Loaded query={why}>
      {({ items }) => {
        const troubled = items.filter(({ state }) => state !== 'up');
        const moreGone = troubled.slice(MOST_EXPLAINED).filter(({ state }) => state === 'gone').length;
        return (
          <>
            {troubled.slice(0, MOST_EXPLAINED).map((item) => {
              const instance = { ...item, ...item.service };
              return (
                <Why key={rowKeyOf(instance)} explanation={item}>
                  <ServiceLink name={item.service} />
                  <InstanceLink instance={instance} />
                </Why>
              );
            })}
            {moreGone > 0 && <p className="muted">{t.moreGone(moreGone)}</p>}
          </>
        );
      }}
    </Loaded>
  );
}

function Registered({ list }: { list: PagedList<Instance> }) {
  const t = useMessages(addressMessages);
  const common = useMessages(commonMessages);
  const { since } = useMessages(instanceMessages);
  return (
    <ListTable
      label={t.registers}
      list={list}
      rowKey={rowKeyOf}
      empty={false}
      columns={[
        {
          header: common.address,
          width: 180,
          wrap: true,
          sortBy: hostAndPort,
          cell: (row) => <InstanceLink instance={row} />,
        },
        {
          header: common.service,
          width: 410,
          wrap: true,
          sortBy: (row) => row.name,
          cell: (row) => <ServiceLink name={row} />,
        },
        {
          header: common.state,
          width: 140,
          sortBy: (row) => row.state,
          cell: (row) => <InstanceState state={row.state} />,
        },
        {
          header: since,
          width: 100,
          secondary: true,
          cell: (row) => (
            <span className="muted">
              <Time value={row.since} />
            </span>
          ),
        },
        { header: common.metadata, secondary: true, cell: (row) => <MetadataTags metadata={row.effective.metadata} /> },
      ]}
    />
  );
}

function Listened({ clients }: { clients: PagedList<Schema['ClientInfo']> }) {
  const t = useMessages(addressMessages);
  const { application } = useMessages(clientMessages);
  const data = clients.data?.flatMap((client) => client.listens.map((name) => ({ name, client })));
  return (
    <ListTable
      label={t.listens}
      list={{ ...clients, data, total: undefined, missing: [] }}
      rowKey={({ name, client }) => `${client.node} ${client.client} ${nameKey(name)}`}
      empty={false}
      columns={[
        { header: t.configuration, wrap: true, cell: ({ name }) => <ConfigurationLink name={name} /> },
        {
          header: application,
          width: 140,
          wrap: true,
          secondary: true,
          cell: ({ client }) => <SafeText>{client.application}</SafeText>,
        },
      ]}
    />
  );
}

function History({ ip }: { ip: string }) {
  const { title } = useMessages(timelineMessages);
  const list = usePagedList(call('GET', 'events', { query: { ip } }), { live: atAddress(ip) });
  return (
    <Section title={title}>
      <EventTable list={list} />
    </Section>
  );
}
