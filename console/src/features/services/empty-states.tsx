// What the list of services shows without rows: how to register one, or where else the name is found.
import { Boxes } from 'lucide-react';
import { call } from '@/api/client';
import { useApi } from '@/api/query';
import { useMessages } from '@/i18n/messages';
import { DEFAULT_NAMESPACE, useNamespace } from '@/session/namespace';
import { useSession } from '@/session/session';
import { curlCommand } from '@/text/curl';
import { Snippet } from '@/ui/copy';
import { nameKey, ServiceLink } from '@/ui/links';
import { Empty, NoMatch } from '@/ui/states';
import { servicesMessages } from './messages';

export function NoServiceYet() {
  const t = useMessages(servicesMessages);
  const namespace = useNamespace();
  const { node, contextPath, mode } = useSession();
  const spring = [
    `spring.cloud.nacos.discovery.server-addr=${node}`,
    namespace !== DEFAULT_NAMESPACE && `spring.cloud.nacos.discovery.namespace=${namespace}`,
    mode === 'on' && 'spring.cloud.nacos.username=USER\nspring.cloud.nacos.password=PASSWORD',
  ];
  const query = new URLSearchParams({ namespaceId: namespace, serviceName: 'demo', ip: '127.0.0.1', port: '8080' });
  const url = `http://${node}${contextPath}/v1/ns/instance?${query}`;
  return (
    <Empty icon={Boxes} title={t.nothingYet}>
      <p>{t.howTo}</p>
      <Snippet title="Spring Cloud Alibaba">{spring.filter(Boolean).join('\n')}</Snippet>
      <Snippet title="curl">{curlCommand({ method: 'POST', url }, mode === 'on')}</Snippet>
    </Empty>
  );
}

export function NoMatchingService({ text, onReset }: { text: string | undefined; onReset: () => void }) {
  const t = useMessages(servicesMessages);
  const namespace = useNamespace();
  const everywhere = useApi(call('GET', 'services', { query: { text, limit: 10 } }), {
    enabled: Boolean(text),
    live: false,
  });
  const hits = everywhere.data?.items.filter((service) => service.namespace !== namespace) ?? [];
  return (
    <NoMatch onReset={onReset}>
      {hits.length > 0 && <p>{t.elsewhere}</p>}
      {hits.map((service) => (
        <ServiceLink key={nameKey(service)} name={service} />
      ))}
    </NoMatch>
  );
}
