// The MCP servers, agents, prompts and skills of the chosen namespace whose names have a text.
import { useQueries } from '@tanstack/react-query';
import type { LinkOptions } from '@tanstack/react-router';
import type { LucideIcon } from 'lucide-react';
import { type ApiCall, call, send } from '@/api/client';
import { useNamespace } from '@/session/namespace';
import type { Destination } from './destinations';

const MOST_EACH = 4;

export interface OfferedPage {
  to: LinkOptions['to'];
  label: string;
  icon: LucideIcon;
}

/** Asks only for the kinds that have a page in `pages`, since the namespace has no others. */
export function useAiDestinations(pages: OfferedPage[], search: string) {
  const query = { namespace: useNamespace(), search, limit: MOST_EACH };
  const lists: Record<string, ApiCall<{ items: { name: string }[] }>> = {
    '/mcp-servers': call('GET', 'ai/resources', { query: { ...query, kind: 'mcp' } }),
    '/agents': call('GET', 'ai/resources', { query: { ...query, kind: 'agent' } }),
    '/prompts': call('GET', 'ai/artifacts', { query: { ...query, kind: 'prompt' } }),
    '/skills': call('GET', 'ai/artifacts', { query: { ...query, kind: 'skill' } }),
  };
  const asked = pages.flatMap((page) => {
    const request = lists[page.to ?? ''];
    return request && search ? [{ page, request }] : [];
  });
  const answers = useQueries({
    queries: asked.map(({ request }) => ({ queryKey: [request.path, request.query], queryFn: () => send(request) })),
  });
  return {
    pending: answers.some(({ isLoading }) => isLoading),
    destinations: asked.flatMap(({ page: { to, label, icon } }, index) =>
      (answers[index]?.data?.items ?? []).map(
        ({ name }): Destination => ({
          label: name,
          detail: label,
          icon,
          link: { to, search: { name } } as LinkOptions,
        }),
      ),
    ),
  };
}
