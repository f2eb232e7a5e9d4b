// A drawing of the readers, this cluster, and the sites that it reads. Nothing tells which site a reader is.
import type { ReactNode } from 'react';
import type { Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { useNamespaceName } from '@/session/namespace';
import { useSession } from '@/session/session';
import { Tag } from '@/ui/Badge';
import { SafeText } from '@/ui/SafeText';
import { Time } from '@/ui/Time';
import { LinkState } from './LinkTable';
import { siteMessages } from './messages';
import { useDrains } from './polling';

const WORST_FIRST = ['missing', 'stale', 'current'] as const;

function Box({ kind, name, children }: { kind: string; name: string; children: ReactNode }): ReactNode {
  return (
    <div className="site-box">
      <small className="muted">{kind}</small>
      <strong>
        <SafeText limit={100}>{name}</SafeText>
      </strong>
      {children}
    </div>
  );
}

function Arrow({ children }: { children: ReactNode }): ReactNode {
  return (
    <div className="site-arrow">
      <small className="muted">{useMessages(siteMessages).reads}</small>
      <span className="site-line" />
      <small>{children}</small>
    </div>
  );
}

function Namespace({ id, remark }: { id: string; remark?: string | false }): ReactNode {
  const nameOf = useNamespaceName();
  return (
    <span>
      <SafeText>{nameOf(id)}</SafeText> {remark && <Tag>{remark}</Tag>}
    </span>
  );
}

/** The nodes that poll with one account. */
function Reader({ nodes }: { nodes: Schema['SiteReader'][] }): ReactNode {
  const t = useMessages(siteMessages);
  return (
    <li>
      <Box kind={t.reader} name={nodes[0]?.account ?? t.withoutLogin}>
        {[...new Set(nodes.flatMap((node) => node.namespaces))].map((id) => (
          <Namespace key={id} id={id} />
        ))}
        <small className="muted">
          <SafeText limit={100}>{nodes.map((node) => node.address).join(', ')}</SafeText>
        </small>
      </Box>
      <Arrow>
        <Time value={Math.max(...nodes.map((node) => Date.parse(node.lastPoll)))} />
      </Arrow>
    </li>
  );
}

function Site({ site, drained }: { site: Schema['Site']; drained: string[] }): ReactNode {
  const t = useMessages(siteMessages);
  return (
    <li>
      <Arrow>
        <LinkState state={WORST_FIRST.find((state) => site.lists.some((it) => it.state === state)) ?? 'missing'} />
      </Arrow>
      <Box kind={t.site} name={site.name}>
        {site.namespaces.map((id) => (
          <Namespace
            key={id}
            id={id}
            remark={drained.includes(`${id}@${site.name}`) ? t.drained : site.unused.includes(id) && t.unused}
          />
        ))}
        <small className="muted">
          <SafeText limit={100}>{site.urls.join(', ')}</SafeText>
        </small>
      </Box>
    </li>
  );
}

export function SiteMap({ report: { sites, readers } }: { report: Schema['SitesReport'] }): ReactNode {
  const t = useMessages(siteMessages);
  const { cluster } = useSession();
  const { drains = [], drainedSources = [] } = useDrains().data ?? {};
  return (
    <figure className="site-map" aria-label={t.map}>
      <ul>
        {[...new Set(readers.map((reader) => reader.account))].map((account) => (
          <Reader key={account ?? ''} nodes={readers.filter((reader) => reader.account === account)} />
        ))}
        {readers.length === 0 && <li className="site-none muted">{t.noReader}</li>}
      </ul>
      <Box kind={t.thisCluster} name={cluster}>
        {drains.map(({ namespace }) => (
          <Namespace key={namespace} id={namespace} remark={t.drained} />
        ))}
      </Box>
      <ul>
        {sites.map((site) => (
          <Site key={site.name} site={site} drained={drainedSources} />
        ))}
        {sites.length === 0 && <li className="site-none muted">{t.noSite}</li>}
      </ul>
    </figure>
  );
}
