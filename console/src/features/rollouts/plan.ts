// The plan of a rollout as people type it. The node checks it, and fills in the defaults.
import type { Schema } from '@/api/client';
import { splitList } from '@/text/list';

export type Plan = Schema['RolloutPlan'];

export interface TypedPlan {
  steps: string;
  wait: string;
  healthPath: string;
  healthPort: string;
  checkUrl: string;
  timed: boolean;
  /** Drafts of earlier versions lack it. */
  services?: string;
}

const UNIT_SECONDS: Record<string, number> = { ms: 0.001, s: 1, m: 60, h: 3_600, d: 86_400 };

/** Of a duration of the API, such as `90s`. */
export function secondsOf(span: string): number {
  return Number.parseInt(span, 10) * (UNIT_SECONDS[span.replace(/^\d+/, '')] ?? Number.NaN);
}

/** Sorted ports, with ranges such as `8080-8087`. */
export function portRanges(ports: number[]): string {
  const starts = ports.filter((port, index) => ports[index - 1] !== port - 1);
  const ends = ports.filter((port, index) => ports[index + 1] !== port + 1);
  return starts.map((start, index) => (start === ends[index] ? start : `${start}-${ends[index]}`)).join(',');
}

export function typedPlan(plan: Plan | null | undefined): TypedPlan {
  return {
    steps: plan?.steps?.join(', ') ?? '',
    wait: plan?.wait ?? '',
    healthPath: plan?.healthPath ?? '',
    healthPort: String(plan?.healthPort ?? ''),
    checkUrl: plan?.checkUrl ?? '',
    timed: plan?.timed ?? false,
    services: plan?.services?.join(', ') ?? '',
  };
}

// A Chinese keyboard writes full-width digits and signs.
const plain = (text: string) => text.normalize('NFKC').trim();
const waitOf = (typed: TypedPlan) => plain(typed.wait).replaceAll(' ', '');

export const hasBadWait = (typed: TypedPlan) => !/^(\d+(ms|[smhd]))?$/.test(waitOf(typed));

export function hasBadPort(typed: TypedPlan): boolean {
  const port = plain(typed.healthPort);
  return port !== '' && !(/^[1-9]\d*$/.test(port) && Number(port) <= 65_535);
}

/** Undefined while the port or the wait is none. An emptied path or URL is sent, since it switches that of a rule off. */
export function planOf(typed: TypedPlan): Plan | undefined {
  if (hasBadPort(typed) || hasBadWait(typed)) return undefined;
  const port = plain(typed.healthPort);
  return {
    steps: splitList(plain(typed.steps).replaceAll(' %', '%')),
    wait: waitOf(typed) || undefined,
    healthPath: typed.healthPath.trim(),
    healthPort: port ? Number(port) : undefined,
    checkUrl: typed.checkUrl.trim(),
    timed: typed.timed,
    services: typed.services?.trim() ? splitList(typed.services) : undefined,
  };
}
