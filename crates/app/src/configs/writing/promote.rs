//! Promotes a gray release.

use rollcall_configs::draft::{may_exist, store_key};
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::configurations::{Action, Outcome, ReleaseKey};
use rollcall_core::ConfigurationKey;
use rollcall_runtime::executor::Executor;

use crate::configs::{Configurations, Refusal};

impl Configurations {
    /// Makes a gray release the formal release. Returns false when there was none.
    ///
    /// # Errors
    /// [`Refusal::Store`].
    ///
    /// # Cancellation
    /// The release may be promoted all the same.
    pub async fn promote(
        &self,
        key: &ConfigurationKey,
        which: ReleaseKey,
        author: Writer,
        exec: &Executor,
    ) -> Result<bool, Refusal> {
        if !may_exist(&which) {
            return Ok(false);
        }
        let action = Action::Promote(store_key(key), which);
        Ok(self.submit_plain(action, &author, exec).await? != Outcome::Missing)
    }
}
