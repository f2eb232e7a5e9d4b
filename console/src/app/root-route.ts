// The route above all pages. It has the namespace, which every link keeps.
import { createRootRoute, retainSearchParams } from '@tanstack/react-router';
import { Shell } from '@/shell/Shell';
import { params } from './url-state';

export const rootRoute = createRootRoute({
  component: Shell,
  validateSearch: params('namespace'),
  search: { middlewares: [retainSearchParams(['namespace'])] },
});
