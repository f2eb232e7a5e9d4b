//! Runs the work that reads all rows or services on threads for blocking work, so that other requests do not wait.

use std::sync::Arc;
use std::time::Duration;

use rollcall_node::Node;
use rollcall_platform::work_limit::WorkLimit;
use rollcall_runtime::operator_writes;
use tokio::time::Instant;

/// Largest number of requests that read all rows or services at a time. Further ones wait.
const SCANS: u32 = 4;

/// Largest number of pages of the native API that are made at a time. Further ones wait.
const PAGES: u32 = 2;

/// Largest number of comparisons of contents at a time. Further ones wait. Each needs many times the memory of its contents.
const COMPARISONS: u32 = 2;

/// Time after which a page ends, even if it is short.
pub(crate) const PAGE_TIME: Duration = Duration::from_millis(200);

/// Runs a limited number of scans at a time. Clones share the limit.
#[derive(Clone)]
pub struct Scans {
    node: Arc<Node>,
    places: Arc<WorkLimit>,
    pages: Arc<WorkLimit>,
    comparisons: Arc<WorkLimit>,
}

impl Scans {
    /// Scans of `node`.
    pub fn new(node: Arc<Node>) -> Self {
        Scans {
            node,
            places: Arc::new(WorkLimit::new(SCANS)),
            pages: Arc::new(WorkLimit::new(PAGES)),
            comparisons: Arc::new(WorkLimit::new(COMPARISONS)),
        }
    }

    /// The limit, for metrics.
    pub fn places(&self) -> &WorkLimit {
        &self.places
    }

    /// The limit of pages, for metrics.
    pub fn pages(&self) -> &WorkLimit {
        &self.pages
    }

    /// The limit of comparisons.
    pub(crate) fn comparisons(&self) -> &WorkLimit {
        &self.comparisons
    }

    /// Waits for a place, and runs `scan`. While memory is short, only one runs at a time.
    pub async fn run<T: Send + 'static>(&self, scan: impl FnOnce(&Node) -> T + Send + 'static) -> T {
        self.run_in(&self.places, scan).await
    }

    /// Does the same for one page of a list, which `scan` ends at the time that it gets. Pages have places of their own, so
    /// they do not wait for long reports.
    pub async fn page<T: Send + 'static>(
        &self,
        scan: impl FnOnce(&Node, Instant) -> T + Send + 'static,
    ) -> T {
        let scan = |node: &Node| scan(node, Instant::now() + PAGE_TIME);
        self.run_in(&self.pages, scan).await
    }

    /// Does the same for work that parses and compares contents. It may take seconds, so it has places of its own, and pages
    /// do not wait for it.
    pub(crate) async fn compare<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> T {
        self.run_in(&self.comparisons, move |_: &Node| work()).await
    }

    async fn run_in<T: Send + 'static>(
        &self,
        limit: &WorkLimit,
        scan: impl FnOnce(&Node) -> T + Send + 'static,
    ) -> T {
        let node = self.node.clone();
        let place = match node.memory.is_short() {
            true => limit.take_all().await,
            false => limit.take().await,
        };
        let scanning = place.run(move || operator_writes::apart(|| scan(&node)));
        scanning.await.take()
    }
}
