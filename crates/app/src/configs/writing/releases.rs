//! Removes a release, or promotes a gray one.

use rollcall_configs::draft::{may_exist, store_key};
use rollcall_configs::refusal::Refusal;
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::configurations::{Action, Outcome, ReleaseKey};
use rollcall_core::ConfigurationKey;
use rollcall_runtime::executor::Executor;

use crate::configs::writing::Writes;
use crate::configs::writing::submit::Grouping;

impl Writes {
    /// Removes a release, and with the formal one all others. Returns false when there was none.
    ///
    /// # Errors
    /// [`Refusal::Store`].
    ///
    /// # Cancellation
    /// The release may be removed all the same.
    pub async fn remove(
        &self,
        key: &ConfigurationKey,
        which: ReleaseKey,
        author: Writer,
        exec: &Executor,
    ) -> Result<bool, Refusal> {
        if !may_exist(&which) {
            return Ok(false);
        }
        let action = Action::Remove(store_key(key), which);
        let edit = self.checked_action(action, &author, exec).await?;
        Ok(self.submit(vec![edit], Grouping::Set, &author, exec).await? == Outcome::Removed)
    }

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
        let edit = self.checked_action(action, &author, exec).await?;
        Ok(self.submit(vec![edit], Grouping::Set, &author, exec).await? != Outcome::Missing)
    }
}
