// A row for each application: what a plan would watch, and whom a rollout has reached.
import type { Schema } from '@/api/client';
import { formatNumber, useMessages } from '@/i18n/messages';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import { Table } from '@/ui/Table';
import { rolloutMessages } from './messages';
import { portRanges } from './plan';

type Application = Schema['RolloutApplication'];

const SERVICES_SHOWN = 5;

const numbered = <Row extends object>(rows: Row[]) => rows.map((row, index) => ({ ...row, key: String(index) }));

export function PlannedApplications({ preview }: { preview: Schema['RolloutPreview'] }) {
  const t = useMessages(rolloutMessages);
  const { applications, applicationCount, plan } = preview;
  if (applications.length === 0) return null;
  const watched = ({ name, services, serviceCount }: Application) => {
    const shown = services.slice(0, SERVICES_SHOWN).map((service) => `${service.name}:${portRanges(service.ports)}`);
    const rest = serviceCount > shown.length && t.more(serviceCount - shown.length);
    return [name, [...shown, rest].filter(Boolean).join(', ') || t.noService].filter(Boolean).join(' · ');
  };
  const signal = ({ signal, passingPorts, failingPorts, waitsForPerson }: Application) => [
    t.signals[signal],
    plan.checkUrl && t.plan.checkUrl,
    passingPorts.length > 0 && t.passesAt(portRanges(passingPorts)),
    failingPorts.length > 0 && t.failsAt(portRanges(failingPorts)),
    waitsForPerson && t.waitsForPerson,
  ];
  const steps = ({ steps, listeners }: Application) => [...steps, listeners].map(formatNumber).join(' → ');
  return (
    <Table
      label={t.applications}
      wrap
      rows={numbered(applications)}
      rowKey={(row) => row.key}
      footer={applicationCount > applications.length && t.more(applicationCount - applications.length)}
      columns={[
        { header: t.application, cell: (row) => <SafeText>{watched(row)}</SafeText> },
        { header: t.listenersBySteps, cell: steps },
        { header: t.first, secondary: true, width: 160, cell: (row) => <SafeText mono>{row.first}</SafeText> },
        { header: t.signal, cell: (row) => signal(row).filter(Boolean).join(' · ') },
      ]}
    />
  );
}

/** What the plan cannot see. */
export function Caveats({ preview }: { preview: Schema['RolloutPreview'] }) {
  const t = useMessages(rolloutMessages);
  const shared = preview.applications.filter((row) => row.onSharedAddress > 0);
  const unwatched = preview.unwatchedServices.map((service) => service.name).join(', ');
  const caveats = [
    shared.some((row) => !row.name && row.serviceCount > 1) && t.mixed,
    shared.some((row) => row.waitsForPerson && row.serviceCount > 0) && t.outnumbered,
    unwatched && t.unwatched(unwatched),
  ];
  return (
    <>
      {caveats.map(
        (text) =>
          text && (
            <Banner key={text} tone="warning">
              <SafeText>{text}</SafeText>
            </Banner>
          ),
      )}
      <KeptKeys isNew={preview.isNew} added={preview.addedKeys} />
    </>
  );
}

/** What a withdrawal may not take back. */
export function KeptKeys({ isNew, added }: { isNew: boolean; added: string[] }) {
  const t = useMessages(rolloutMessages);
  if (!isNew && added.length === 0) return null;
  return (
    <Banner tone="info">
      <SafeText>{`${isNew ? t.isNew : t.adds(added.join(', '))} ${t.keptKeys}`}</SafeText>
    </Banner>
  );
}

export function ReachedApplications({ applications }: { applications: Schema['RolloutReach'][] }) {
  const t = useMessages(rolloutMessages);
  if (applications.length < 2) return null;
  const nameOf = ({ name, services }: Schema['RolloutReach']) =>
    name ?? (services.map((service) => service.name).join(', ') || t.noService);
  return (
    <Table
      label={t.applications}
      rows={numbered(applications)}
      rowKey={(row) => row.key}
      columns={[
        { header: t.application, cell: (row) => <SafeText>{nameOf(row)}</SafeText> },
        { header: t.chosen, cell: (row) => t.reached(row.chosen, Math.max(row.chosen, row.listeners)) },
        { header: t.first, secondary: true, cell: (row) => <SafeText mono>{row.ips.join(', ')}</SafeText> },
      ]}
    />
  );
}
