//! Notices that files of a running store were deleted, moved, or replaced by copies. The open files still take writes, but the
//! next start would not find them.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use rollcall_os::blocking_work::run_blocking;
use tokio::time::sleep;
use tracing::error;

use crate::raft_node::RaftNode;

/// Time between two checks.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Subject under which this file reports its faults.
const SUBJECT: &str = "directory";

/// Treats the disk as stuck while a file is lost, as long as the store runs. The node goes on to serve reads,
/// because it may have the last copy of the data.
pub(crate) async fn watch(node: Arc<RaftNode>) {
    loop {
        sleep(CHECK_INTERVAL).await;
        let checked = node.clone();
        let Ok(Some(file)) = run_blocking(move || lost_file(&checked)).await else {
            node.faults.clear(SUBJECT);
            node.faults.end(SUBJECT);
            continue;
        };
        let problem = format!(
            "{} was deleted or moved while this node runs, so it stores no writes, and loses its data when it stops. A copy in \
             its place does not help. Undo a move within one file system; otherwise run `rollcall backup FILE` \
             here before you restart any node",
            file.display()
        );
        if node.faults.set(SUBJECT, problem.clone()) {
            error!("{problem}");
            node.faults.begin(SUBJECT);
        }
    }
}

/// A file that the next start needs, and would not find. Blocks.
fn lost_file(node: &RaftNode) -> Option<PathBuf> {
    node.state
        .lost_file()
        .or_else(|| node.log.lost_file())
        .or_else(|| node.identity.lost_file())
}
