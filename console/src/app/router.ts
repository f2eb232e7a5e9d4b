// The router. Its state is in the hash of the URL, so the page works under any path prefix.
import { createHashHistory, createRouter } from '@tanstack/react-router';
import { BrokenPage, NotFoundPage } from '@/shell/failures';
import { configurationRoutes } from './configuration-routes';
import { rootRoute } from './root-route';
import { serviceRoutes } from './service-routes';
import { parseSearch, stringifySearch } from './url-state';

export const router = createRouter({
  routeTree: rootRoute.addChildren([...serviceRoutes, ...configurationRoutes]),
  history: createHashHistory(),
  parseSearch,
  stringifySearch,
  scrollRestoration: true,
  defaultPreload: 'intent',
  defaultErrorComponent: BrokenPage,
  defaultNotFoundComponent: NotFoundPage,
});

declare module '@tanstack/react-router' {
  interface Register {
    router: typeof router;
  }
}
