// What the administration keeps in its URL.
import { useSearch } from '@tanstack/react-router';
import { useSetParams } from '@/app/url-state';

export function useAdministrationParams() {
  const params = useSearch({ from: '/administration' });
  return [params, useSetParams<typeof params>()] as const;
}
