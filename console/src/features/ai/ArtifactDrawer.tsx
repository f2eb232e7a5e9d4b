// A prompt or a skill with its versions and labels, and one version as plain text. Markdown is never rendered.

import { Download } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { call, type QueryOf, type Schema } from '@/api/client';
import { useDownload } from '@/api/download';
import { useApi } from '@/api/query';
import { useSetParams } from '@/app/url-state';
import { formatNumber, useMessages } from '@/i18n/messages';
import { inNamespace } from '@/live/relevance';
import { Button } from '@/ui/Button';
import { CopyButton } from '@/ui/copy';
import { Drawer } from '@/ui/Dialog';
import { SelectField } from '@/ui/fields';
import { commonMessages } from '@/ui/messages';
import { Facts, Section, Toolbar } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { ErrorNotice, Loaded } from '@/ui/states';
import { Table } from '@/ui/Table';
import { Time } from '@/ui/Time';
import { messages } from './messages';
import type { ArtifactKind } from './presence';

/** Characters that are drawn at a time. The button copies all. */
const SHOWN_AT_ONCE = 100_000;

interface Props {
  query: QueryOf<'ai/artifact'> & { kind: ArtifactKind; namespace: string };
  onClose: () => void;
}

export function ArtifactDrawer({ query, onClose }: Props): ReactNode {
  const t = useMessages(messages);
  const setParams = useSetParams<{ version: string }>();
  const { namespace, kind } = query;
  const found = useApi(call('GET', 'ai/artifact', { query }), { live: inNamespace(namespace), keepPrevious: true });
  const download = useDownload();
  const save = (version: string) =>
    download.start(
      call('GET', 'ai/skill', { query: { namespace, name: query.name, version } }),
      `${query.name}-${version}`,
      'zip',
    );
  return (
    <Drawer title={<SafeText limit={200}>{query.name}</SafeText>} namespace={namespace} onClose={onClose}>
      <Loaded query={found}>
        {(artifact) => (
          <>
            <Toolbar>
              <SelectField
                inline
                label={t.version}
                choices={artifact.versions.toReversed().map(({ version }) => ({ value: version, label: version }))}
                value={artifact.version}
                onChange={(next) => setParams({ version: next })}
              />
              <CopyButton text={artifact.text} />
              {kind === 'skill' && (
                <Button icon={Download} pending={download.pending} onPress={() => save(artifact.version)}>
                  {t.download}
                </Button>
              )}
            </Toolbar>
            <ErrorNotice error={download.error} />
            <Section title={t[kind].text}>
              <LongText key={artifact.version} text={artifact.text} />
            </Section>
            <Parts artifact={artifact} />
            <Versions artifact={artifact} />
          </>
        )}
      </Loaded>
    </Drawer>
  );
}

function LongText({ text }: { text: string }): ReactNode {
  const t = useMessages(messages);
  const [limit, setLimit] = useState(SHOWN_AT_ONCE);
  return (
    <>
      <SafeText mono multiline isProse limit={limit}>
        {text}
      </SafeText>
      {text.length > limit && (
        <div>
          <Button small onPress={() => setLimit(limit + SHOWN_AT_ONCE)}>
            {t.readOn}
          </Button>
        </div>
      )}
    </>
  );
}

function Parts({ artifact: { variables, files } }: { artifact: Schema['Artifact'] }): ReactNode {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const paths = Object.entries(files);
  return (
    <>
      {variables.length > 0 && (
        <Section title={t.variables}>
          <Table
            wrap
            label={t.variables}
            rows={[...variables.entries()]}
            rowKey={([index]) => String(index)}
            columns={[
              { header: common.name, cell: ([, row]) => <SafeText mono>{row.name}</SafeText> },
              { header: t.defaultValue, cell: ([, row]) => <SafeText mono>{row.defaultValue}</SafeText> },
              { header: t.description, cell: ([, row]) => <SafeText>{row.description}</SafeText> },
            ]}
          />
        </Section>
      )}
      {paths.length > 0 && (
        <Section title={t.files}>
          <Table
            wrap
            label={t.files}
            rows={paths}
            rowKey={([path]) => path}
            columns={[
              { header: common.name, cell: ([path]) => <SafeText mono>{path}</SafeText> },
              { header: t.bytes, width: 110, align: 'end', cell: ([, size]) => formatNumber(size) },
            ]}
          />
        </Section>
      )}
    </>
  );
}

function Versions({ artifact: { summary, versions } }: { artifact: Schema['Artifact'] }): ReactNode {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const labelsOf = (version: string) =>
    Object.keys(summary.labels).filter((label) => summary.labels[label] === version);
  return (
    <Section title={t.versions}>
      <Facts
        facts={[
          summary.description !== '' && [
            t.description,
            <SafeText key="text" multiline isProse>
              {summary.description}
            </SafeText>,
          ],
          !summary.enabled && [common.state, t.statuses.offline],
        ]}
      />
      <Table
        wrap
        label={t.versions}
        rows={versions.toReversed()}
        rowKey={(row) => row.version}
        columns={[
          { header: t.version, cell: (row) => <SafeText mono>{row.version}</SafeText> },
          { header: common.state, cell: (row) => t.statuses[row.status] },
          { header: t.labels, cell: (row) => <SafeText mono>{labelsOf(row.version).join(' ')}</SafeText> },
          { header: t.created, cell: (row) => <Time value={row.created} /> },
          { header: t.author, secondary: true, cell: (row) => <SafeText>{row.author}</SafeText> },
          { header: t.note, secondary: true, cell: (row) => <SafeText>{row.note}</SafeText> },
        ]}
      />
    </Section>
  );
}
