// The pages of configurations and of administration. Each is loaded when it is first opened.
import { createRoute } from '@tanstack/react-router';
import { rootRoute } from './root-route';
import { params } from './url-state';

const getParentRoute = () => rootRoute;

export const configurationRoutes = [
  createRoute({ getParentRoute, path: '/configurations', validateSearch: params('text') }),
  createRoute({ getParentRoute, path: '/configuration', validateSearch: params('group', 'name', 'tab', 'line') }),
  createRoute({ getParentRoute, path: '/compare' }),
  createRoute({ getParentRoute, path: '/administration', validateSearch: params('tab') }),
] as const;
