//! A TCP load balancer in front of one node.

use std::time::Duration;

use anyhow::Result;
use cluster_tests::Node;
use cluster_tests::link_proxy::Proxy;
use cluster_tests::ports::Block;

use super::until;

/// Some races of SDKs do not show at the speed of loopback.
const ROUND_TRIP_DELAY: Duration = Duration::from_millis(40);

pub(super) struct LoadBalancer {
    proxies: Vec<Proxy>,
    block: Block,
}

impl LoadBalancer {
    pub(super) async fn before(node: &Node) -> Self {
        let mut balancer = LoadBalancer {
            proxies: Vec::new(),
            block: Block::claim(1),
        };
        balancer.switch_to(node).await;
        balancer
    }

    pub(super) fn address(&self) -> String {
        self.block.place(0).address()
    }

    pub(super) async fn switch_to(&mut self, node: &Node) {
        // The former proxies close their ports in the background.
        self.proxies.clear();
        until("the load balancer listens", async || self.listen(node)).await;
    }

    fn listen(&mut self, node: &Node) -> Result<()> {
        let place = self.block.place(0);
        self.proxies = vec![
            Proxy::start(place.http(), node.http_address())?,
            Proxy::start(place.grpc(), node.grpc_address())?,
        ];
        for proxy in &self.proxies {
            proxy.set_round_trip(ROUND_TRIP_DELAY);
        }
        Ok(())
    }
}
