//! Drops the texts of the oldest closed proposals.

use rollcall_consensus::parts::proposals::closed::{self, Command, SIZES_LEVEL, Size};
use rollcall_consensus::{Store, StoreError};

/// Leaves at most `budget` bytes of the texts that have these `sizes`. Returns the bytes that have gone.
pub(crate) async fn drop_beyond(store: &Store, sizes: &[Size], budget: u64) -> Result<u64, StoreError> {
    let beyond = closed::beyond(sizes, budget, |size| size.text);
    if beyond.is_empty() {
        return Ok(0);
    }
    let ids = beyond.iter().map(|size| size.id).collect();
    let command = match store.check_level(SIZES_LEVEL) {
        // These can only remove a text together with its proposal.
        Err(StoreError::OlderMembers(_)) => Command::Forget(ids),
        _ => Command::DropTexts(ids),
    };
    store.execute(command).await?;
    Ok(beyond.iter().map(|size| size.text).sum())
}
