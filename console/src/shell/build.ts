// Which build of the console this page runs.

/** The hash in the paths of its files; undefined while the sources are served. */
export const OWN_BUILD = /\/assets\/(\w+)\/[^/]+$/.exec(import.meta.url)?.[1];
