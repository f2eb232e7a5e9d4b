//! Opens the files of this node.
//!
//! A node that runs alone bootstraps a group of its own, for example right after its installation. Two groups never join. So
//! when such a node starts as a member of a cluster, the node gives up its group, unless somebody has written to the group.

use std::fs;
use std::io;
use std::path::Path;

use rollcall_os::files::make_private_directory;
use tokio::task::spawn_blocking;
use tracing::{info, warn};

use crate::command_levels::SavedLevels;
use crate::damage::OpenError;
use crate::disk_space;
use crate::identity::Identity;
use crate::local_faults::LocalFaults;
use crate::log::RaftLog;
use crate::raft_types::NodeId;
use crate::settings::Settings;
use crate::state::RaftState;

type Files = (Identity, RaftLog, RaftState, SavedLevels);

/// Opens the files, or makes them for a node with the number `new_id`.
pub(crate) async fn open(
    settings: &Settings,
    new_id: NodeId,
    faults: &LocalFaults,
) -> Result<Files, OpenError> {
    let (settings, faults) = (settings.clone(), faults.clone());
    let open = move || {
        let (identity, log, state, levels) = open_files(&settings, new_id, &faults)?;
        if settings.is_cluster() && log.is_unused(identity.id()) {
            match remove(&settings.dir) {
                Ok(()) => {
                    info!("gave up the empty store of a single node, to join the store of the cluster");
                    return open_files(&settings, new_id, &faults);
                }
                Err(error) => warn!(%error, "cannot remove the empty store of a single node"),
            }
        }
        Ok((identity, log, state, levels))
    };
    spawn_blocking(open)
        .await
        .map_err(|panic| OpenError::Raft(panic.to_string()))?
}

fn open_files(settings: &Settings, new_id: NodeId, faults: &LocalFaults) -> Result<Files, OpenError> {
    let dir = &settings.dir;
    make_private_directory(dir).map_err(|error| OpenError::io(dir, error))?;
    // The state comes first, because its lock keeps other processes away.
    let state = RaftState::open(dir, settings.log_growth / 8, faults.clone())?;
    disk_space::release_reserve(dir);
    let log = RaftLog::open(&dir.join("log"), state.feed().watch_applied(), faults.clone())?;
    if log.is_pristine() && state.feed().applied() > 0 {
        return Err(OpenError::damaged(
            &dir.join("log"),
            "the files of the log are missing",
        ));
    }
    if log.is_pristine() && !settings.listed.is_binding && settings.expected_members.is_none() {
        return Err(OpenError::NoExpectedMembers);
    }
    let identity = Identity::open(dir, log.is_pristine().then_some(new_id))?;
    state.recover(log.purged(), log.last())?;
    Ok((identity, log, state, SavedLevels::open(dir)))
}

/// Renames the directory first, so that a crash leaves all its files or none.
fn remove(dir: &Path) -> io::Result<()> {
    let unused = dir.with_added_extension("unused");
    fs::rename(dir, &unused)?;
    let _ = fs::remove_dir_all(unused); // Nobody reads what is left.
    Ok(())
}
