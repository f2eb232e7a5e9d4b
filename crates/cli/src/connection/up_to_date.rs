//! Keeps a command from deciding on the old replica of a node that is behind.

use rollcall_api_types::configurations::{BaselinesQuery, GetAppliedFolders, ListBaselines};
use rollcall_api_types::{NoQuery, Paging};

use super::{Connection, Refusal};

impl Connection {
    /// Turns to a node that has caught up with the leader, so that later reads show each write that was acknowledged before. It
    /// costs less with a namespace in which the caller may read.
    ///
    /// # Errors
    /// No node can catch up. Any other refusal is left to the next request of the command.
    pub(crate) async fn catch_up(&self, namespace: Option<&str>) -> Result<(), Refusal> {
        // A node catches up before it reads baselines, or else responds with 503.
        let refusal = match namespace {
            Some(id) => {
                let query = BaselinesQuery {
                    namespace: id.into(),
                    paging: Paging::default(),
                };
                self.list::<ListBaselines, _>(&query, 1).await.err()
            }
            None => self.call::<GetAppliedFolders>(&NoQuery {}, &()).await.err(),
        };
        refusal.filter(Refusal::is_passing).map_or(Ok(()), Err)
    }
}
