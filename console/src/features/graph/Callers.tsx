// The direct neighbours of a service in the graph.
import { Link } from '@tanstack/react-router';
import { Waypoints } from 'lucide-react';
import type { Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { nameKey } from '@/ui/links';
import { Section, Toolbar } from '@/ui/Page';
import { Banner, Loaded, MissingNodes } from '@/ui/states';
import { callerKey, EdgeTable, useGraph } from './edges';
import { graphMessages } from './messages';

export function Callers({ service }: { service: Schema['Name'] }) {
  const t = useMessages(graphMessages);
  const graph = useGraph({ ...service, hops: 1 });
  const key = nameKey(service);
  return (
    <>
      <Toolbar>
        <p className="grow muted">{t.noTraffic}</p>
        <Link className="button" to="/graph" search={service}>
          <Waypoints aria-hidden />
          {t.openGraph}
        </Link>
      </Toolbar>
      <Loaded query={graph}>
        {({ edges, missing, truncated }) => (
          <>
            <MissingNodes missing={missing} />
            {truncated && <Banner tone="info">{t.cutEdges}</Banner>}
            <Section title={t.callers}>
              <EdgeTable label={t.callers} without="to" edges={edges.filter((edge) => nameKey(edge.to) === key)} />
            </Section>
            <Section title={t.callees}>
              <EdgeTable
                label={t.callees}
                without="from"
                edges={edges.filter((edge) => callerKey(edge.from) === key)}
              />
            </Section>
          </>
        )}
      </Loaded>
    </>
  );
}
