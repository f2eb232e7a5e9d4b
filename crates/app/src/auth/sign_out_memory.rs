//! Keeps the sessions that were signed out, in memory and in a file for a restart of all members.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::RwLock;
use rollcall_os::blocking_work::on_another_thread;
use rollcall_platform::files::new_file::NewFile;
use rollcall_platform::metrics::counters;
use rollcall_runtime::executor::Executor;
use tracing::warn;

use crate::auth::ended_sessions::{EndedSession, EndedSessions};

counters! {
    struct Counts {
        /// Sessions that count again after their sign-out, because the node remembers 10,000 such sessions already
        dropped = "rollcall_signed_out_sessions_dropped",
    }
}

/// The ended sessions that this node knows, and their file.
pub(super) struct SignOutMemory {
    ended: RwLock<EndedSessions>,
    /// Locked while it is written, so that the newest set is written last.
    file: tokio::sync::Mutex<Option<PathBuf>>,
    counts: Counts,
}

impl SignOutMemory {
    /// Reads the file, and adds the metrics.
    pub(super) fn start(file: Option<PathBuf>, exec: &Executor) -> Arc<Self> {
        let mut ended = EndedSessions::default();
        if let Some(path) = &file {
            match read(path) {
                Ok(saved) => drop(ended.merge(&saved, second_of(exec))),
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => {
                    warn!(file = %path.display(), %error, "cannot read the sessions that were signed out")
                }
            }
        }
        let memory = Arc::new(SignOutMemory {
            ended: RwLock::new(ended),
            file: tokio::sync::Mutex::new(file),
            counts: Counts::default(),
        });
        let measured = memory.clone();
        exec.sources().add(move |_, out| {
            out.gauge(
                "rollcall_signed_out_sessions",
                "Sessions that this node refuses because of a sign-out, until they expire",
                measured.ended.read().len(),
            );
            measured.counts.metrics(out);
        });
        memory
    }

    pub(super) fn has_ended(&self, session: &EndedSession) -> bool {
        self.ended.read().contains(session)
    }

    /// See [`EndedSessions::checksum`].
    pub(super) fn checksum(&self) -> u64 {
        self.ended.read().checksum()
    }

    pub(super) fn all(&self) -> Vec<EndedSession> {
        self.ended.read().all().collect()
    }

    /// Refuses these sessions from now on, forgets the expired ones, and saves a change.
    pub(super) async fn take(&self, sessions: &[EndedSession], exec: &Executor) {
        let merged = self.ended.write().merge(sessions, second_of(exec));
        (0..merged.n_dropped).for_each(|_| self.counts.dropped.add());
        if !merged.has_changed {
            return;
        }
        let file = self.file.lock().await;
        let Some(path) = file.clone() else {
            return;
        };
        let all = self.all();
        on_another_thread(move || {
            if let Err(error) = write(&path, &all) {
                warn!(file = %path.display(), %error, "cannot save the sessions that were signed out");
            }
        })
        .await;
    }
}

/// The second with which the end of a session is compared.
fn second_of(exec: &Executor) -> u64 {
    exec.now().earliest().0 / 1_000
}

fn read(path: &Path) -> io::Result<Vec<EndedSession>> {
    Ok(serde_json::from_slice(&std::fs::read(path)?)?)
}

fn write(path: &Path, sessions: &[EndedSession]) -> io::Result<()> {
    let mut file = NewFile::create(path)?;
    file.write_all(&serde_json::to_vec(sessions)?)?;
    file.finish()
}
