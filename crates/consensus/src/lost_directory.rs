//! Notices that the directory of a running store was deleted or moved. Its open files still take writes, but the next start
//! would not find them.

use std::sync::Arc;
use std::time::Duration;

use rollcall_os::blocking_work::run_blocking;
use tokio::time::sleep;
use tracing::error;

use crate::group::Group;

/// Pause between two looks.
const PAUSE: Duration = Duration::from_secs(1);
/// Subject of the trouble of this file.
const SUBJECT: &str = "directory";

/// Treats the disk as stuck while the directory is missing, as long as the store runs. The node goes on to serve reads,
/// because it may have the last copy of the data.
pub(crate) async fn watch(group: Arc<Group>) {
    loop {
        sleep(PAUSE).await;
        let identity = group.identity.clone();
        if !matches!(run_blocking(move || identity.is_gone()).await, Ok(true)) {
            group.trouble.clear(SUBJECT);
            group.trouble.end(SUBJECT);
            continue;
        }
        let problem = format!(
            "the folder {} was deleted or moved while this node runs, so it stores no writes, and loses its data when it \
             stops. Move the folder back, or run `rollcall backup --with-hashes FILE` here before you restart any node",
            group.state.dir().display()
        );
        if group.trouble.set(SUBJECT, problem.clone()) {
            error!("{problem}");
            group.trouble.begin(SUBJECT);
        }
    }
}
