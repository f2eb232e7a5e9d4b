//! Keeps a command from deciding on the old replica of a node that is behind.

use reqwest::{RequestBuilder, Response};
use rollcall_api_types::Consistency;

use super::{Connection, Freshness, Refusal};

impl Connection {
    /// For reads that must show each write that was acknowledged before. They fail unless a node can catch up with the leader.
    pub(crate) fn latest(&self) -> Self {
        Connection {
            freshness: Freshness::Latest,
            ..self.clone()
        }
    }

    /// As [`Connection::latest`], but without a quorum what a node has will do. A write that follows then fails by itself.
    pub(crate) fn latest_available(&self) -> Self {
        Connection {
            freshness: Freshness::LatestAvailable,
            ..self.clone()
        }
    }

    /// Sends a request of the native API, as fresh as this connection wants it.
    pub(super) async fn send_native(
        &self,
        request: impl Fn() -> RequestBuilder,
    ) -> Result<Response, Refusal> {
        if self.freshness != Freshness::Declared {
            let asking = || request().query(&[(Consistency::PARAMETER, Consistency::Linearizable)]);
            match self.send_patiently(&asking).await {
                Err(refusal) if refusal.is_passing() && self.freshness == Freshness::LatestAvailable => {}
                sent => return sent,
            }
        }
        self.send_patiently(&request).await
    }
}
