//! Polls lists without a pause and counts answers in which a living instance is missing.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

use crate::http::Http;
use crate::model::Service;

/// The results of a watch.
#[derive(Clone, Debug, Default)]
pub struct Seen {
    /// Number of lists received.
    pub answers: u64,
    /// Lists in which an instance was missing or unhealthy: time since the start, and a description.
    pub gaps: Vec<(Duration, String)>,
    /// Requests that returned no list: time since the start, and the reason.
    pub failures: Vec<(Duration, String)>,
}

/// A running watch. Dropping it stops it.
#[derive(Debug)]
pub struct Watch {
    seen: Arc<Mutex<Seen>>,
    tasks: Vec<JoinHandle<()>>,
}

impl Watch {
    /// Asks each node for each service in turn. Each list must have these addresses, all healthy, and each as often as it is named.
    pub fn start(nodes: Vec<Http>, live: Vec<(Service, Vec<String>)>) -> Self {
        let seen = Arc::new(Mutex::new(Seen::default()));
        let live = Arc::new(live);
        let start = Instant::now();
        let tasks = nodes
            .into_iter()
            .map(|node| tokio::spawn(poll(node, Arc::clone(&live), Arc::clone(&seen), start)))
            .collect();
        Watch { seen, tasks }
    }

    /// The results so far.
    pub fn seen(&self) -> Seen {
        self.seen.lock().clone()
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        for task in &self.tasks {
            task.abort();
        }
    }
}

async fn poll(node: Http, live: Arc<Vec<(Service, Vec<String>)>>, seen: Arc<Mutex<Seen>>, start: Instant) {
    loop {
        for (service, addresses) in live.iter() {
            let answer = node.list(service).await;
            let at = start.elapsed();
            match answer {
                Ok(list) => {
                    let is_listed = |address: &String| {
                        let entries = || list.hosts.iter().filter(|host| host.address() == *address);
                        entries().count() == addresses.iter().filter(|it| *it == address).count()
                            && entries().all(|entry| entry.healthy)
                    };
                    let lacking: Vec<&String> = addresses.iter().filter(|it| !is_listed(it)).collect();
                    let mut seen = seen.lock();
                    seen.answers += 1;
                    if !lacking.is_empty() {
                        seen.gaps.push((
                            at,
                            format!("{} at {} lacks {lacking:?}", service.grouped(), node.base()),
                        ));
                    }
                }
                Err(error) => {
                    seen.lock().failures.push((at, format!("{error:#}")));
                    // Pauses, because a refusal may come at once and this loop would use the whole processor.
                    sleep(Duration::from_millis(10)).await;
                }
            }
        }
        // Pauses, to leave time for other tasks and processes.
        sleep(Duration::from_millis(1)).await;
    }
}
