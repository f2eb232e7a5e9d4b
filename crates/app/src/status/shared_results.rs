//! Request coalescing: callers with the same rights share a scan, so that its cost does not grow with their number.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rollcall_node::rights::Scope;
use tokio::sync::OnceCell;
use tokio::time::Instant;

use crate::naming::rights::shows_all;

/// Largest number of results that are kept. A further one replaces the oldest.
const CAPACITY: usize = 64;

/// Number of things below which a scan is so cheap that each caller gets a new one.
const FEW: usize = 2_000;

/// A result is shared for this multiple of the time of its scan, so that scans take a bounded share of any machine.
const TTL_FACTOR: u32 = 25;

/// Longest time for which a result is shared.
const MAX_TTL: Duration = Duration::from_secs(5);

/// The latest results of one kind of scan.
pub(crate) struct SharedResults<T>(Mutex<Vec<Entry<T>>>);

struct Entry<T> {
    /// An account that changes gets a new scope, so nobody shares a result by rights that have ended.
    scope: Scope,
    namespace: Option<String>,
    result: Arc<OnceCell<Scanned<T>>>,
}

struct Scanned<T> {
    value: T,
    until: Instant,
}

impl<T> Default for SharedResults<T> {
    fn default() -> Self {
        SharedResults(Mutex::default())
    }
}

impl<T: Clone> SharedResults<T> {
    /// The result of a recent or running scan of this namespace with the same rights, or else that of `scan`, which reads
    /// about `n_things`.
    pub(super) async fn get(
        &self,
        scope: &Scope,
        namespace: Option<&str>,
        n_things: usize,
        scan: impl Future<Output = T>,
    ) -> T {
        let result = match n_things {
            ..FEW => Arc::default(),
            _ => self.place(scope, namespace),
        };
        let timed = async || {
            let began = Instant::now();
            let value = scan.await;
            let ttl = began.elapsed().saturating_mul(TTL_FACTOR).min(MAX_TTL);
            let until = Instant::now() + ttl;
            Scanned { value, until }
        };
        result.get_or_init(timed).await.value.clone()
    }

    fn place(&self, scope: &Scope, namespace: Option<&str>) -> Arc<OnceCell<Scanned<T>>> {
        let scope = if shows_all(scope) {
            &Scope::Everything
        } else {
            scope
        };
        let (mut entries, now) = (self.0.lock(), Instant::now());
        entries.retain(|entry| entry.result.get().is_none_or(|scanned| now < scanned.until));
        let is_same =
            |entry: &&Entry<T>| entry.scope.is_same(scope) && entry.namespace.as_deref() == namespace;
        if let Some(entry) = entries.iter().find(is_same) {
            return entry.result.clone();
        }
        if entries.len() >= CAPACITY {
            entries.remove(0);
        }
        let result = Arc::new(OnceCell::new());
        entries.push(Entry {
            scope: scope.clone(),
            namespace: namespace.map(str::to_owned),
            result: result.clone(),
        });
        result
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use futures_util::future::join_all;
    use tokio::time::{advance, sleep};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_large_scans_are_shared_for_a_while_and_only_with_the_same_rights_and_namespace() {
        let (shared, n_scans) = (SharedResults::default(), Cell::new(0));
        let get = async |scope: Scope, namespace, n_things| {
            let scan = async {
                sleep(Duration::from_millis(100)).await;
                n_scans.replace(n_scans.get() + 1)
            };
            shared.get(&scope, namespace, n_things, scan).await
        };
        let many = 1_000_000;
        let at_once = join_all((0..20).map(|_| get(Scope::Everything, None, many))).await;
        assert_eq!(at_once, [0; 20]);
        assert_eq!(get(Scope::Nothing, None, many).await, 1);
        assert_eq!(get(Scope::Everything, Some("dev"), many).await, 2);
        assert_eq!(get(Scope::Everything, None, many).await, 0);
        assert_eq!(get(Scope::Everything, None, FEW - 1).await, 3);
        advance(MAX_TTL).await;
        assert_eq!(get(Scope::Everything, None, many).await, 4);
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_scan_is_shared_while_it_runs_and_longer_afterwards_than_a_quick_one() {
        let (shared, n_scans) = (SharedResults::default(), Cell::new(0));
        let get = async |after: Duration, takes: Duration| {
            sleep(after).await;
            let scan = async {
                sleep(takes).await;
                n_scans.replace(n_scans.get() + 1)
            };
            shared.get(&Scope::Everything, None, FEW, scan).await
        };
        let (moment, quick, slow) = (Duration::from_millis(1), Duration::from_millis(4), 3 * MAX_TTL);
        assert_eq!(get(Duration::ZERO, quick).await, 0);
        assert_eq!(get(TTL_FACTOR * quick - moment, quick).await, 0);
        let overlapping = [get(moment, slow), get(2 * MAX_TTL, slow)];
        assert_eq!(join_all(overlapping).await, [1, 1]);
        assert_eq!(get(MAX_TTL - moment, quick).await, 1);
        assert_eq!(get(moment, quick).await, 2);
    }
}
