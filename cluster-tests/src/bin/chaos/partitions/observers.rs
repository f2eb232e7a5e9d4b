//! A reader and a subscriber at one node. Both stay there when the node asks them to move.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::{Client, Http, List, Service};
use tokio::time::{Instant, sleep};

use super::demands::{Demands, Way};
use crate::findings::{Fault, Findings};

/// Pause after the reader has asked for each service, and before the subscriber connects again.
const PAUSE: Duration = Duration::from_millis(400);

/// What the two observers of a node share.
#[derive(Debug)]
pub(super) struct Observers {
    pub(super) node: usize,
    pub(super) services: Vec<Service>,
    pub(super) demands: Arc<Demands>,
    pub(super) findings: Arc<Findings>,
    /// False while the script has ended the node, or starts it. At all other times it must answer.
    pub(super) must_serve: AtomicBool,
}

impl Observers {
    /// Asks for all lists, again and again.
    pub(super) async fn read(self: Arc<Self>, http: Http) {
        loop {
            for service in &self.services {
                let (asked, had_to_serve) = (Instant::now(), self.must_serve.load(Ordering::Relaxed));
                match http.list(service).await {
                    Ok(list) => self.judge(Way::Queries, service, &list, asked),
                    Err(error) if had_to_serve && self.must_serve.load(Ordering::Relaxed) => {
                        let text = || format!("node {} does not serve: {error:#}", self.node);
                        self.findings.fault(Fault::BrokenNode, text);
                    }
                    Err(_) => self.findings.refusal(),
                }
            }
            sleep(PAUSE).await;
        }
    }

    /// Subscribes to all services, and again after each restart of the node.
    pub(super) async fn subscribe(self: Arc<Self>, address: SocketAddr) {
        loop {
            // The reader reports a node that does not serve.
            let _ = self.take_pushes(address).await;
            sleep(PAUSE).await;
        }
    }

    async fn take_pushes(&self, address: SocketAddr) -> Result<()> {
        let client = Client::connect(address).await?;
        for service in &self.services {
            client.subscribe(service, "").await?; // A push of the same list follows.
        }
        let mut last: BTreeMap<&str, List> = BTreeMap::new();
        loop {
            let Ok(push) = client.next_push(PAUSE).await else {
                ensure!(!client.is_closed(), "the stream has ended");
                // A list that the subscriber holds may meet a new demand. Its faults were counted when it came.
                for (service, list) in &last {
                    self.demands
                        .judge((self.node, Way::Pushes), service, list, Instant::now());
                }
                continue;
            };
            if let Ok(list) = push.list()
                && let Some(service) = self.services.iter().find(|service| list.is_of(service))
            {
                self.judge(Way::Pushes, service, &list, push.at);
                last.insert(&service.name, list);
            }
        }
    }

    fn judge(&self, way: Way, service: &Service, list: &List, at: Instant) {
        self.findings.list();
        for (fault, text) in self.demands.judge((self.node, way), &service.name, list, at) {
            self.findings.fault(fault, || text);
        }
    }
}
