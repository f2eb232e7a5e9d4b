// What stands in place of a list without configurations.
import { Link } from '@tanstack/react-router';
import { FileCode } from 'lucide-react';
import { call, urlOf } from '@/api/client';
import { useApi } from '@/api/query';
import { useMessages } from '@/i18n/messages';
import { DEFAULT_GROUP, useNamespaceName } from '@/session/namespace';
import { useSession } from '@/session/session';
import { curlCommand } from '@/text/curl';
import { Snippet } from '@/ui/copy';
import { SafeText } from '@/ui/SafeText';
import { Empty, NoMatch } from '@/ui/states';
import type { Filters } from './filters';
import { messages } from './messages';

const MOST_NAMESPACES = 8;

export function EmptyList(filters: Filters) {
  const t = useMessages(messages);
  const { signedIn, node } = useSession();
  const { namespace, view } = filters;
  if (filters.isFiltered)
    return <NoMatch onReset={filters.reset}>{!filters.isEverywhere && <Elsewhere {...filters} />}</NoMatch>;
  if (view !== 'all') return <Empty title={view === 'gray' ? t.noneGray : t.noneRemoved} />;
  const publish = call('PUT', 'configuration', {
    query: { namespace, group: DEFAULT_GROUP, name: 'orders.yaml' },
    body: { content: 'timeout: 5s', baseVersion: '0' },
  });
  const spring = [
    `spring.cloud.nacos.config.server-addr=${node}`,
    `spring.cloud.nacos.config.namespace=${namespace}`,
    'spring.config.import=nacos:orders.yaml',
  ];
  return (
    <Empty icon={FileCode} title={t.none}>
      {t.noneText}
      <Snippet title="Spring">{spring.join('\n')}</Snippet>
      <Snippet title="curl">{curlCommand({ ...publish, url: urlOf(publish) }, signedIn)}</Snippet>
    </Empty>
  );
}

function Elsewhere({ query, params }: Filters) {
  const t = useMessages(messages);
  const nameOf = useNamespaceName();
  const { data } = useApi(call('GET', 'configurations', { query: { ...query, namespace: undefined } }), {
    live: false,
  });
  const others = [...new Set(data?.items.map((item) => item.namespace))].slice(0, MOST_NAMESPACES);
  if (others.length === 0) return null;
  return (
    <p className="row">
      {t.elsewhere}
      {others.map((namespace) => (
        <Link key={namespace} to="/configurations" search={{ ...params, namespace }}>
          <SafeText>{nameOf(namespace)}</SafeText>
        </Link>
      ))}
    </p>
  );
}
