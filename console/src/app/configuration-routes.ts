// The pages of configurations and of administration. Each is loaded when it is first opened.
import { createRoute, lazyRouteComponent } from '@tanstack/react-router';
import { rootRoute } from './root-route';
import { params } from './url-state';

const getParentRoute = () => rootRoute;

export const configurationRoutes = [
  createRoute({
    getParentRoute,
    path: '/configurations',
    validateSearch: params(
      'text',
      'name',
      'type',
      'view',
      'scope',
      'inGroup',
      'application',
      'tag',
      'sort',
      'tab',
      'since',
      'until',
      'change',
    ),
    component: lazyRouteComponent(() => import('@/features/configurations/ConfigurationsPage'), 'ConfigurationsPage'),
  }),
  createRoute({
    getParentRoute,
    path: '/configuration',
    validateSearch: params(
      'group',
      'name',
      'gray',
      'create',
      'tab',
      'line',
      'version',
      'against',
      'key',
      'state',
      'release',
      'proposal',
    ),
    component: lazyRouteComponent(() => import('@/features/configuration/ConfigurationPage'), 'ConfigurationPage'),
  }),
  createRoute({
    getParentRoute,
    path: '/compare',
    validateSearch: params('group', 'name', 'otherNamespace', 'otherGroup', 'otherName'),
    component: lazyRouteComponent(() => import('@/features/compare/ComparePage'), 'ComparePage'),
  }),
  createRoute({
    getParentRoute,
    path: '/administration',
    validateSearch: params(
      'tab',
      'text',
      'role',
      'kind',
      'action',
      'group',
      'name',
      'who',
      'inNamespace',
      'verdict',
      'since',
      'until',
      'entry',
    ),
    component: lazyRouteComponent(() => import('@/features/administration/AdministrationPage'), 'AdministrationPage'),
  }),
] as const;
