// One service, in tabs. It also opens for a service that is gone, whose timeline still says why.
import { Link, useSearch } from '@tanstack/react-router';
import { Plus } from 'lucide-react';
import { useState } from 'react';
import { call, type Schema } from '@/api/client';
import { useApi } from '@/api/query';
import { keyIn, useSetParams } from '@/app/url-state';
import { LastReads } from '@/features/clients/LastReads';
import { SubscriberTable, useSubscribers } from '@/features/clients/SubscriberTable';
import { BorrowedInstances } from '@/features/fallbacks/BorrowedInstances';
import { FallbackRule, Lending } from '@/features/fallbacks/rules';
import { Callers } from '@/features/graph/Callers';
import { AddInstanceDialog } from '@/features/instances/AddInstanceDialog';
import { InstanceDrawer } from '@/features/instances/InstanceDrawer';
import { InstanceTable } from '@/features/instances/InstanceTable';
import { parseAddressParam } from '@/features/instances/instance';
import { instanceMessages } from '@/features/instances/messages';
import { ServiceState } from '@/features/services/health';
import { servicesMessages } from '@/features/services/messages';
import { EventFeed } from '@/features/timeline/EventFeed';
import { useLatestEvents } from '@/features/timeline/latest-events';
import { Timeline } from '@/features/timeline/Timeline';
import { useMessages } from '@/i18n/messages';
import { ofService } from '@/live/relevance';
import { DEFAULT_GROUP, useNamespace } from '@/session/namespace';
import { useNeeds } from '@/session/session';
import { Button } from '@/ui/Button';
import { CopyButton } from '@/ui/copy';
import { nameKey } from '@/ui/links';
import { Page, Section } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Banner, Loaded } from '@/ui/states';
import { Tabs } from '@/ui/Tabs';
import { Time } from '@/ui/Time';
import { serviceMessages } from './messages';
import { ServiceWarnings } from './ServiceWarnings';
import { Settings } from './Settings';
import { scanOptions } from './scan-options';

type Name = Schema['Name'];

export function ServicePage() {
  const namespace = useNamespace();
  const { group = DEFAULT_GROUP, name = '' } = useSearch({ from: '/service' });
  const service = { namespace, group, name };
  return <Service key={nameKey(service)} service={service} />;
}

function Service({ service }: { service: Name }) {
  const t = useMessages(serviceMessages);
  const list = useMessages(servicesMessages);
  const search = useSearch({ from: '/service' });
  const setParams = useSetParams<typeof search>();
  const live = ofService(service);
  // The list has no error for a service that is gone.
  const listed = useApi(call('GET', 'services', { query: service }), { live, pollMs: 15_000 });
  const summary = listed.data?.items[0];
  const detail = useApi(call('GET', 'service', { query: service }), {
    ...scanOptions(service, summary?.instances.total ?? 0),
    enabled: summary !== undefined,
  });
  const tab = keyIn(search.tab, t.tabs) ?? 'instances';
  const subscribers = useSubscribers(service, tab === 'subscribers' ? 2_000 : 10_000);
  const counts = {
    instances: summary?.instances.total,
    subscribers: subscribers.missing.length ? undefined : subscribers.total,
  };
  const tabs = (['instances', 'timeline', 'subscribers', 'callers', 'settings'] as const).map((id) => ({
    id,
    label: t.tabs[id],
    count: id === 'instances' || id === 'subscribers' ? counts[id] : undefined,
  }));
  const address = parseAddressParam(search.instance);
  const description = (
    <span className="row">
      {summary && <ServiceState service={summary} />}
      <SafeText>
        {[summary && t.healthy(summary.instances.healthy, summary.instances.total), service.group]
          .filter(Boolean)
          .join(' · ')}
      </SafeText>
      {summary && detail.data?.dns && <DnsName name={detail.data.dns.name} />}
    </span>
  );
  return (
    <Page
      title={service.name}
      namespace={service.namespace}
      parent={<Link to="/services">{list.title}</Link>}
      description={description}
    >
      <Loaded query={listed}>
        {() => (
          <>
            {!summary && <Banner tone="neutral">{t.notListed}</Banner>}
            {summary?.keptUntil && (
              <Banner tone="warning">
                {t.keptList} <Time value={summary.keptUntil} exact />
              </Banner>
            )}
            <FallbackRule service={service} instances={summary?.instances.total ?? 0} />
            <Lending service={service} instances={summary?.instances.total ?? 0} />
            <ServiceWarnings service={service} instances={summary?.instances.total ?? 0} />
            <Tabs label={list.title} tabs={tabs} value={tab} onChange={(tab) => setParams({ tab }, 'push')}>
              {tab === 'instances' && <Instances service={service} detail={summary && detail.data} />}
              {tab === 'timeline' && (
                <Timeline ofService subject={service} live={live} params={{ ...search, text: undefined }} />
              )}
              {tab === 'subscribers' && <LastReads service={service} />}
              {tab === 'subscribers' && <SubscriberTable list={subscribers} by="client" />}
              {tab === 'callers' && <Callers service={service} />}
              {tab === 'settings' && summary && <Loaded query={detail}>{(data) => <Settings service={data} />}</Loaded>}
            </Tabs>
          </>
        )}
      </Loaded>
      {address && (
        <InstanceDrawer instance={{ ...service, ...address }} onClose={() => setParams({ instance: undefined })} />
      )}
    </Page>
  );
}

function DnsName({ name }: { name: string }) {
  const t = useMessages(serviceMessages);
  return (
    <>
      <span>· {t.dnsName}</span>
      <SafeText mono>{name}</SafeText>
      <CopyButton text={name} label={t.copyDnsName} />
    </>
  );
}

function Instances({ service, detail }: { service: Name; detail: Schema['ServiceDetail'] | undefined }) {
  const t = useMessages(serviceMessages);
  const { add } = useMessages(instanceMessages);
  const search = useSearch({ from: '/service' });
  const needs = useNeeds();
  const live = ofService(service);
  const events = useLatestEvents(service, live);
  const [isAdding, setIsAdding] = useState(false);
  return (
    <>
      <InstanceTable
        service={service}
        clusters={detail?.clusters.map(({ name }) => name)}
        filters={search}
        options={{ live }}
      >
        {detail?.persistent && (
          <Button icon={Plus} needs={needs.write(detail.may, service.namespace)} onPress={() => setIsAdding(true)}>
            {add}
          </Button>
        )}
      </InstanceTable>
      <BorrowedInstances service={service} instances={detail?.instances.total ?? 0} />
      <Section
        title={t.latest}
        actions={
          <Link to="/service" search={{ ...service, tab: 'timeline' }}>
            {t.wholeTimeline}
          </Link>
        }
      >
        <Loaded query={events}>
          {(items) => <EventFeed events={items} loadedSince={events.loadedSince} most={4} bare />}
        </Loaded>
      </Section>
      {isAdding && <AddInstanceDialog service={service} onClose={() => setIsAdding(false)} />}
    </>
  );
}
