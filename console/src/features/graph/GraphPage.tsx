// Who subscribes to whom: in a whole namespace, or two hops around one service.

import { Link, useSearch } from '@tanstack/react-router';
import { Waypoints } from 'lucide-react';
import { keyIn, useSetParams } from '@/app/url-state';
import { useMessages } from '@/i18n/messages';
import { DEFAULT_GROUP, useNamespace } from '@/session/namespace';
import { choicesOf, Segmented } from '@/ui/fields';
import { nameKey, QualifiedName } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { Page, Toolbar } from '@/ui/Page';
import { Banner, Empty, Loaded, MissingNodes } from '@/ui/states';
import { EdgeTable, useGraph } from './edges';
import { GraphPicture } from './GraphPicture';
import { graphMessages } from './messages';

export function GraphPage() {
  const t = useMessages(graphMessages);
  const { noneAtOthers } = useMessages(commonMessages);
  const namespace = useNamespace();
  const search = useSearch({ from: '/graph' });
  const setParams = useSetParams<typeof search>();
  const focus = search.name ? { namespace, group: search.group ?? DEFAULT_GROUP, name: search.name } : undefined;
  const view = keyIn(search.view, t.views) ?? 'picture';
  const graph = useGraph(focus ?? { namespace });
  return (
    <Page title={t.title} namespace={namespace} description={t.description}>
      <Toolbar>
        <Segmented
          inline
          label={t.view}
          value={view}
          choices={choicesOf(t.views)}
          onChange={(view) => setParams({ view })}
        />
        <p className="grow muted">
          {focus ? (
            <>
              {t.around}{' '}
              <strong>
                <QualifiedName name={focus} />
              </strong>
            </>
          ) : (
            view === 'picture' && t.choose
          )}
        </p>
        {focus && (
          <>
            <Link className="button" to="/graph" search={{ view: search.view }}>
              {t.wholeNamespace}
            </Link>
            <Link className="button" to="/service" search={focus}>
              {t.openService}
            </Link>
          </>
        )}
      </Toolbar>
      <Loaded query={graph}>
        {({ edges, missing, truncated }) => (
          <>
            <MissingNodes missing={missing} />
            {truncated && <Banner tone="info">{t.cutEdges}</Banner>}
            {edges.length === 0 && <Empty icon={Waypoints} title={missing.length > 0 ? noneAtOthers : t.none} />}
            {edges.length > 0 &&
              (view === 'table' ? (
                <EdgeTable label={t.title} edges={edges} />
              ) : (
                <GraphPicture edges={edges} focus={focus && nameKey(focus)} />
              ))}
          </>
        )}
      </Loaded>
    </Page>
  );
}
