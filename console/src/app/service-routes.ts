// The pages of services and of the cluster. Each but the overview is loaded when it is first opened.
import { createRoute, lazyRouteComponent } from '@tanstack/react-router';
import { OverviewPage } from '@/features/overview/OverviewPage';
import { rootRoute } from './root-route';
import { params } from './url-state';

const getParentRoute = () => rootRoute;

export const serviceRoutes = [
  createRoute({ getParentRoute, path: '/', validateSearch: params('charts', 'range'), component: OverviewPage }),
  createRoute({
    getParentRoute,
    path: '/services',
    validateSearch: params('text', 'state', 'inGroup', 'sort'),
    component: lazyRouteComponent(() => import('@/features/services/ServicesPage'), 'ServicesPage'),
  }),
  createRoute({
    getParentRoute,
    path: '/service',
    validateSearch: params(
      'group',
      'name',
      'tab',
      'text',
      'state',
      'cluster',
      'instance',
      'kind',
      'range',
      'from',
      'to',
    ),
    component: lazyRouteComponent(() => import('@/features/service/ServicePage'), 'ServicePage'),
  }),
  createRoute({
    getParentRoute,
    path: '/instances',
    validateSearch: params('text', 'state', 'scope'),
    component: lazyRouteComponent(() => import('@/features/instances/InstancesPage'), 'InstancesPage'),
  }),
  createRoute({
    getParentRoute,
    path: '/address',
    validateSearch: params('ip'),
    component: lazyRouteComponent(() => import('@/features/address/AddressPage'), 'AddressPage'),
  }),
  createRoute({
    getParentRoute,
    path: '/clients',
    validateSearch: params('text', 'scope', 'tab'),
    component: lazyRouteComponent(() => import('@/features/clients/ClientsPage'), 'ClientsPage'),
  }),
  createRoute({
    getParentRoute,
    path: '/timeline',
    validateSearch: params('text', 'kind', 'range', 'from', 'to'),
    component: lazyRouteComponent(() => import('@/features/timeline/TimelinePage'), 'TimelinePage'),
  }),
  createRoute({
    getParentRoute,
    path: '/graph',
    validateSearch: params('group', 'name', 'view'),
    component: lazyRouteComponent(() => import('@/features/graph/GraphPage'), 'GraphPage'),
  }),
  createRoute({
    getParentRoute,
    path: '/overrides',
    validateSearch: params('text', 'kind'),
    component: lazyRouteComponent(() => import('@/features/overrides/OverridesPage'), 'OverridesPage'),
  }),
  createRoute({
    getParentRoute,
    path: '/cluster',
    validateSearch: params('tab', 'node', 'show', 'text'),
    component: lazyRouteComponent(() => import('@/features/cluster/ClusterPage'), 'ClusterPage'),
  }),
  createRoute({
    getParentRoute,
    path: '/bridge',
    validateSearch: params('tab', 'text'),
    component: lazyRouteComponent(() => import('@/features/bridge/BridgePage'), 'BridgePage'),
  }),
  createRoute({
    getParentRoute,
    path: '/mcp-servers',
    validateSearch: params('text', 'name', 'version'),
    component: lazyRouteComponent(() => import('@/features/ai/ResourcesPage'), 'McpServersPage'),
  }),
  createRoute({
    getParentRoute,
    path: '/agents',
    validateSearch: params('text', 'name', 'version'),
    component: lazyRouteComponent(() => import('@/features/ai/ResourcesPage'), 'AgentsPage'),
  }),
  createRoute({
    getParentRoute,
    path: '/prompts',
    validateSearch: params('text', 'name', 'version'),
    component: lazyRouteComponent(() => import('@/features/ai/ArtifactsPage'), 'PromptsPage'),
  }),
  createRoute({
    getParentRoute,
    path: '/skills',
    validateSearch: params('text', 'name', 'version'),
    component: lazyRouteComponent(() => import('@/features/ai/ArtifactsPage'), 'SkillsPage'),
  }),
] as const;
