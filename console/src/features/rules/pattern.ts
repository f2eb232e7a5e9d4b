// The pattern of a rule or a permission for people. It has the id of a namespace, which is often a UUID.
import { useNamespaceName } from '@/session/namespace';

/** From a pattern to the same with the name of its namespace. */
export function usePatternLabel(): (pattern: string) => string {
  const namespaceName = useNamespaceName();
  return (pattern) => pattern.replace(/^[^:]+/, (id) => namespaceName(id));
}
