// What the page of a configuration keeps in its URL.
import { useSearch } from '@tanstack/react-router';
import { useSetParams } from '@/app/url-state';

export function useConfigurationParams() {
  const params = useSearch({ from: '/configuration' });
  return [params, useSetParams<typeof params>()] as const;
}
