//! Notices that files of a running store were deleted, moved, or replaced by copies. The open files still take writes, but the
//! next start would not find them.

use std::path::PathBuf;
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

/// Treats the disk as stuck while a file is lost, as long as the store runs. The node goes on to serve reads,
/// because it may have the last copy of the data.
pub(crate) async fn watch(group: Arc<Group>) {
    loop {
        sleep(PAUSE).await;
        let checked = group.clone();
        let Ok(Some(file)) = run_blocking(move || lost_file(&checked)).await else {
            group.trouble.clear(SUBJECT);
            group.trouble.end(SUBJECT);
            continue;
        };
        let problem = format!(
            "{} was deleted or moved while this node runs, so it stores no writes, and loses its data when it stops. A copy in \
             its place does not help. Undo a move within one file system; otherwise run `rollcall backup --with-hashes FILE` \
             here before you restart any node",
            file.display()
        );
        if group.trouble.set(SUBJECT, problem.clone()) {
            error!("{problem}");
            group.trouble.begin(SUBJECT);
        }
    }
}

/// A file that the next start needs, and would not find. Blocks.
fn lost_file(group: &Group) -> Option<PathBuf> {
    group
        .state
        .lost_file()
        .or_else(|| group.log.lost_file())
        .or_else(|| group.identity.lost_file())
}
