// Where the addresses of Nacos's console lead, so that bookmarks and links in wikis survive a migration.

type Search = Record<string, string | undefined>;

interface Place {
  to: string;
  search: Search;
}

function placesFor({ dataId, group, groupName, name, appName }: Search): Record<string, Place> {
  const inGroup = group || groupName;
  const list = { to: '/configurations', search: { name: dataId, inGroup, application: appName } };
  const configuration = (tab?: string): Place =>
    dataId ? { to: '/configuration', search: { name: dataId, group: inGroup, tab } } : list;
  const service = (tab?: string): Place =>
    name ? { to: '/service', search: { name, group: inGroup, tab } } : { to: '/services', search: {} };
  const page = (to: string, tab?: string): Place => ({ to, search: { tab } });
  return {
    '/login': page('/'),
    '/welcome': page('/'),
    '/configurationManagement': list,
    '/newconfig': list,
    '/configdetail': configuration(),
    '/configeditor': configuration(),
    '/configsync': configuration(),
    '/historyRollback': configuration('versions'),
    '/historyDetail': configuration('versions'),
    '/configRollback': configuration('versions'),
    '/listeningToQuery': configuration('listeners'),
    '/serviceManagement': page('/services'),
    '/serviceDetail': service(),
    '/subscriberList': service('subscribers'),
    '/clusterManagement': page('/cluster'),
    '/mcpServerManagement': page('/mcp-servers'),
    '/namespace': page('/administration', 'namespaces'),
    '/userManagement': page('/administration', 'users'),
    '/rolesManagement': page('/administration', 'roles'),
    '/permissionsManagement': page('/administration', 'roles'),
  };
}

/** None for a path that is not one of Nacos. */
export function placeOfBookmark(path: string, search: Search): Place | undefined {
  const place = placesFor(search)[path];
  // Nacos writes the default namespace as an empty one.
  const given = search.namespace ?? search.namespaceId;
  return place && { to: place.to, search: { ...place.search, namespace: given === '' ? 'public' : given } };
}
