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
}

const UNIT_SECONDS: Record<string, number> = { ms: 0.001, s: 1, m: 60, h: 3_600, d: 86_400 };

/** Of a duration of the API, such as `90s`. */
export function secondsOf(span: string): number {
  return Number.parseInt(span, 10) * (UNIT_SECONDS[span.replace(/^\d+/, '')] ?? Number.NaN);
}

export function typedPlan(plan: Plan | null | undefined): TypedPlan {
  return {
    steps: plan?.steps?.join(', ') ?? '',
    wait: plan?.wait ?? '',
    healthPath: plan?.healthPath ?? '',
    healthPort: String(plan?.healthPort ?? ''),
    checkUrl: plan?.checkUrl ?? '',
    timed: plan?.timed ?? false,
  };
}

/** Undefined while the port is none. An emptied path or URL is sent, since it switches that of a rule off. */
export function planOf(typed: TypedPlan): Plan | undefined {
  // A Chinese keyboard writes full-width digits and signs.
  const plain = (text: string) => text.normalize('NFKC').trim();
  const port = plain(typed.healthPort);
  if (port && !(/^[1-9]\d*$/.test(port) && Number(port) <= 65_535)) return undefined;
  return {
    steps: splitList(plain(typed.steps).replaceAll(' %', '%')),
    wait: plain(typed.wait).replaceAll(' ', '') || undefined,
    healthPath: typed.healthPath.trim(),
    healthPort: port ? Number(port) : undefined,
    checkUrl: typed.checkUrl.trim(),
    timed: typed.timed,
  };
}
