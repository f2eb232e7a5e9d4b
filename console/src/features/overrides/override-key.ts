// What names an override.
import type { Schema } from '@/api/client';

export type Override = Schema['OverrideInfo'];

export function keyOf({ namespace, group, name, ip, port, cluster, kind }: Override) {
  return {
    namespace,
    group: group ?? undefined,
    name: name ?? undefined,
    ip: ip ?? undefined,
    port: port ?? undefined,
    cluster: cluster ?? undefined,
    kind,
  };
}

export const overrideKey = (override: Override) => JSON.stringify(keyOf(override));
