// Whether a namespace has MCP servers, agents, prompts or skills. Without any, the console does not offer their pages.
import { call, type QueryOf } from '@/api/client';
import { useApi } from '@/api/query';
import { useNamespace, useNamespaces } from '@/session/namespace';

export type Kind = NonNullable<QueryOf<'ai/resources'>['kind']>;

const GROUPS: Record<Kind, string> = { mcp: 'mcp-server-versions', agent: 'agent' };

/** The events of MCP servers and agents are those of configurations and services, which their reader may not see. */
export const RESOURCE_POLL_MS = 10_000;

export function useHasAny(kind: Kind): boolean {
  const namespace = useNamespace();
  const { data } = useApi(call('GET', 'ai/resources', { query: { kind, namespace, limit: 1 } }), {
    enabled: !useNamespaces().isPending,
    // Their manifests are configurations.
    live: ({ subject }) => subject.type === 'configuration' && subject.group === GROUPS[kind],
  });
  return Boolean(data?.items.length);
}

export type ArtifactKind = NonNullable<QueryOf<'ai/artifacts'>['kind']>;

export function useHasArtifacts(kind: ArtifactKind): boolean {
  const namespace = useNamespace();
  const { data } = useApi(call('GET', 'ai/artifacts', { query: { kind, namespace, limit: 1 } }), {
    enabled: !useNamespaces().isPending,
    live: ({ subject }) => subject.type === 'configuration' && subject.group === `~${kind}s`,
  });
  return Boolean(data?.items.length);
}
