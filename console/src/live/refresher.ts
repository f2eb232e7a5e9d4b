// Reads stale queries again, at most once a second, and never while the read before is under way.
import type { Query, QueryClient } from '@tanstack/react-query';
import type { Schema } from '@/api/client';

const INTERVAL_MS = 1_000;

export class Refresher {
  private readonly client: QueryClient;
  private readonly stale = new Set<Query>();
  private timer: ReturnType<typeof setTimeout> | undefined;
  private lastRun = Number.NEGATIVE_INFINITY;

  constructor(client: QueryClient) {
    this.client = client;
  }

  /** Marks the queries that the event concerns; without an event, all that are live. */
  mark(event?: Schema['Event']): void {
    for (const query of this.client.getQueryCache().getAll()) {
      const live = query.meta?.live;
      if (live && (live === true || !event || live(event))) this.stale.add(query);
    }
    this.schedule();
  }

  stop(): void {
    clearTimeout(this.timer);
  }

  private schedule(): void {
    if (this.timer !== undefined || this.stale.size === 0) return;
    // The short wait gathers the events of one change.
    this.timer = setTimeout(() => this.run(), Math.max(50, this.lastRun + INTERVAL_MS - performance.now()));
  }

  private run(): void {
    this.timer = undefined;
    this.lastRun = performance.now();
    // A read that is under way may have begun before the event, so its query stays stale.
    const due = new Set([...this.stale].filter((query) => query.state.fetchStatus === 'idle'));
    for (const query of due) this.stale.delete(query);
    void this.client.invalidateQueries({ predicate: (query) => due.has(query) });
    this.schedule();
  }
}
