// The series of the cluster, a few to a chart.
import { useSearch } from '@tanstack/react-router';
import type { Schema } from '@/api/client';
import { keyIn, useSetParams } from '@/app/url-state';
import { useMessages } from '@/i18n/messages';
import { choicesOf, Segmented } from '@/ui/fields';
import { Section } from '@/ui/Page';
import { Chart, type LineColour } from './Chart';
import { overviewMessages } from './messages';

type ChartLines = Partial<Record<Schema['SeriesName'], LineColour>>;

const GROUPS: Record<'discovery' | 'system', ChartLines[]> = {
  discovery: [
    { instances: 'accent', unhealthyInstances: 'bad', hiddenInstances: 'warning' },
    { subscriptions: 'accent', connections: 'text', services: 'border-input' },
    { pushes: 'accent', failedPushes: 'bad' },
  ],
  system: [
    { configurations: 'accent', listeners: 'text' },
    { storeWrites: 'accent' },
    { memoryMib: 'accent' },
    { nodesUp: 'accent' },
  ],
};

/** A young cluster has values only for the last minutes. They fill the chart, but at least this many. */
const FEWEST_MINUTES = 10;

export function Charts({ series, range }: { series: Schema['OverviewSeries']; range: '1h' | '24h' }) {
  const t = useMessages(overviewMessages);
  const search = useSearch({ from: '/' });
  const setParams = useSetParams<typeof search>();
  const group = keyIn(search.charts, GROUPS) ?? 'discovery';
  const length = series.lines[0]?.values.length ?? 0;
  const known = series.lines
    .map(({ values }) => values.findIndex((value) => value !== null))
    .filter((index) => index >= 0);
  const first = Math.max(0, Math.min(length - FEWEST_MINUTES, ...known));
  const times = Array.from(
    { length: length - first },
    (_, index) => Date.parse(series.start) / 1000 + (first + index) * 60,
  );
  const actions = (
    <>
      <Segmented
        inline
        label={t.chartGroup}
        value={group}
        choices={choicesOf(t.groups)}
        onChange={(charts) => setParams({ charts })}
      />
      <Segmented
        inline
        label={t.range}
        value={range}
        choices={choicesOf(t.ranges)}
        onChange={(range) => setParams({ range })}
      />
    </>
  );
  return (
    <Section title={t.charts} actions={actions}>
      <div className="charts">
        {GROUPS[group].map((colours) => {
          const lines = (Object.entries(colours) as [Schema['SeriesName'], LineColour][]).map(([name, colour]) => ({
            label: t.series[name],
            colour,
            values: series.lines.find((line) => line.name === name)?.values.slice(first) ?? [],
          }));
          return <Chart key={Object.keys(colours).join()} times={times} lines={lines} />;
        })}
      </div>
    </Section>
  );
}
