// Lets a list cover all namespaces in place of the chosen one. The choice is the parameter `scope`.
import { useSetParams } from '@/app/url-state';
import { useMessages } from '@/i18n/messages';
import { useNamespace } from '@/session/namespace';
import { choicesOf, Segmented } from './fields';
import { commonMessages } from './messages';

/** The namespace for the query; undefined for all. */
export function useScopedNamespace(scope: string | undefined): string | undefined {
  const chosen = useNamespace();
  return scope === 'all' ? undefined : chosen;
}

export function NamespaceScope({ scope }: { scope: string | undefined }) {
  const t = useMessages(commonMessages);
  const setParams = useSetParams<{ scope: string }>();
  const choices = choicesOf({ all: t.allNamespaces }, t.thisNamespace);
  return (
    <Segmented
      inline
      label={t.namespace}
      value={scope === 'all' ? scope : ''}
      choices={choices}
      onChange={(scope) => setParams({ scope })}
    />
  );
}
