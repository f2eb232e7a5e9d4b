//! The audit log: who has changed what, who has logged in, and who was refused. One JSON object in each line.
//!
//! A thread writes the entries. A change is answered after its entry is written. An entry that cannot be written goes to the
//! log of the process, so none is lost. Logins and refusals have files of their own, and their repetitions are counted. So
//! no stranger can push changes out of the log.

pub(crate) mod audited_change;
mod files;
mod search;
mod state;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, TrySendError, sync_channel};
use std::time::Duration;

use parking_lot::Mutex;
use rollcall_api_types::administration::{AuditEntry, AuditQuery};
use rollcall_core::{Count, Millis};
use rollcall_platform::clock::Clock;
use rollcall_platform::metrics::Sources;
use rollcall_platform::supervision::SUPERVISOR;
use rollcall_settings::features::AuditPlace;
use rollcall_wire::timestamp::timestamp;
use tokio::sync::oneshot;
use tracing::warn;

use self::files::{Files, Kind};

pub use self::audited_change::{ChangeFailure, ChangeOutcome, run_change};
pub use self::search::EntryPosition;
pub use self::state::Target;
pub use rollcall_users::audit_entry::{Changed, Entry, Verdict, short};

/// Largest number of entries that wait for the thread.
const QUEUE: usize = 1_024;
/// Longest time for which an answer waits for its entry.
const WRITE_TIMEOUT: Duration = Duration::from_millis(250);
/// Time between two syncs of the files.
const SYNC: Millis = Millis(1_000);
/// Time for which repetitions of a login or a refusal are counted.
const WINDOW: Millis = Millis::secs(10);
/// Largest number of different logins and refusals in a window. Further ones are counted by address, and behind twice this
/// number all together.
const DIFFERENT: usize = 256;

enum Job {
    Write(Kind, String, Option<oneshot::Sender<()>>),
    /// Write the counts and sync.
    Flush(oneshot::Sender<()>),
}

/// The audit log of this node.
pub struct Audit {
    /// `None` when there is no audit log.
    jobs: Option<SyncSender<Job>>,
    writer: Arc<Writer>,
}

struct Writer {
    place: AuditPlace,
    node: String,
    clock: Clock,
    /// Logins and refusals of this window, each with the number of its repetitions.
    repeated: Mutex<BTreeMap<String, Entry>>,
    written: Count,
    diverted: Count,
}

impl Audit {
    /// Starts the audit log of the node with this address. Creates files with the first entry.
    pub fn start(place: AuditPlace, node: String, clock: Clock, sources: &Sources) -> Self {
        let writer = Arc::new(Writer {
            place,
            node,
            clock,
            repeated: Mutex::default(),
            written: Count::default(),
            diverted: Count::default(),
        });
        let jobs = (writer.place != AuditPlace::Nowhere).then(|| {
            let ((jobs, waiting), writer) = (sync_channel(QUEUE), writer.clone());
            // Without a thread the queue is closed, and all entries go to the log of the process.
            let _ = std::thread::Builder::new()
                .name("rollcall-audit".into())
                .spawn(move || SUPERVISOR.blocking_job("the audit log", || writer.work(&waiting)));
            jobs
        });
        let counts = writer.clone();
        sources.add(move |_, out| {
            out.counter(
                "rollcall_audit_entries",
                "Entries written to the audit log",
                &counts.written,
            );
            out.counter(
                "rollcall_audit_diverted",
                "Entries that went to the log of the process, because the audit log failed or was too \
                 slow. Alert when it grows",
                &counts.diverted,
            );
        });
        Audit { jobs, writer }
    }

    /// Begins the entry of a change. The entry is written also when the caller goes away before the end.
    pub fn begin(&self, entry: Entry) -> Begun<'_> {
        Begun {
            audit: self,
            entry,
            written: None,
            is_discarded: false,
        }
    }

    /// Notes a login or a refusal. Never waits.
    pub fn note(&self, entry: Entry, verdict: Verdict) {
        let mut entry = Entry { verdict, ..entry };
        let mut line = entry.line();
        let mut repeated = self.writer.repeated.lock();
        if repeated.len() >= DIFFERENT && !repeated.contains_key(&line) {
            let from = entry.from.filter(|_| repeated.len() < 2 * DIFFERENT);
            entry = Entry {
                who: "several".into(),
                from,
                verdict,
                ..Entry::default()
            };
            line = entry.line();
        }
        if let Some(known) = repeated.get_mut(&line) {
            known.repetitions += 1;
            return;
        }
        repeated.insert(line, entry.clone());
        drop(repeated);
        if verdict == Verdict::WouldRefuse {
            let Entry {
                who,
                from,
                call,
                subject,
                reason,
                ..
            } = &entry;
            warn!(
                who,
                from = from.map(tracing::field::display),
                call,
                subject,
                reason,
                "with auth = on, this call would be refused"
            );
        }
        self.send(Kind::Access, entry, None);
    }

    fn send(&self, kind: Kind, entry: Entry, written: Option<oneshot::Sender<()>>) {
        let sent = self
            .jobs
            .as_ref()
            .map(|jobs| jobs.try_send(Job::Write(kind, self.writer.line(entry), written)));
        if let Some(Err(
            TrySendError::Full(Job::Write(_, line, _)) | TrySendError::Disconnected(Job::Write(_, line, _)),
        )) = sent
        {
            self.writer.divert(&line, "too many entries wait");
        }
    }

    /// Writes all that waits, and syncs the files.
    pub async fn flush(&self) {
        let (done, wait) = oneshot::channel();
        if self
            .jobs
            .as_ref()
            .is_some_and(|jobs| jobs.try_send(Job::Flush(done)).is_ok())
        {
            let _ = tokio::time::timeout(4 * WRITE_TIMEOUT, wait).await;
        }
    }

    /// The newest `limit` changes and the newest `limit` other entries that contain `text`. Reads files, so run this on a
    /// thread for blocking work.
    ///
    /// # Errors
    /// The node has no such files, or cannot read them.
    pub fn read(&self, text: &str, limit: usize) -> std::io::Result<Vec<Entry>> {
        files::read(self.directory()?, text, limit)
    }

    /// The newest entries before `before` that match `query`, and one more than its limit. Reads files too.
    ///
    /// # Errors
    /// As [`Audit::read`].
    pub fn search(
        &self,
        query: &AuditQuery,
        before: Option<EntryPosition>,
    ) -> std::io::Result<Vec<(EntryPosition, AuditEntry)>> {
        search::newest(self.directory()?, query, before)
    }

    fn directory(&self) -> std::io::Result<&Path> {
        match &self.writer.place {
            AuditPlace::Directory(dir, _) => Ok(dir),
            _ => Err(std::io::Error::other(
                "this node keeps no audit log in files (audit_log)",
            )),
        }
    }
}

/// The entry of a change that is under way.
pub struct Begun<'a> {
    audit: &'a Audit,
    /// The entry so far.
    pub entry: Entry,
    written: Option<oneshot::Sender<()>>,
    is_discarded: bool,
}

impl Begun<'_> {
    /// Writes no entry.
    fn discard(mut self) {
        self.is_discarded = true;
    }

    /// Writes the entry, and waits until the operating system has it.
    pub async fn end(mut self, verdict: Verdict) {
        let (written, wait) = oneshot::channel();
        (self.entry.verdict, self.written) = (verdict, Some(written));
        drop(self);
        let _ = tokio::time::timeout(WRITE_TIMEOUT, wait).await;
    }
}

impl Drop for Begun<'_> {
    fn drop(&mut self) {
        let entry = std::mem::take(&mut self.entry);
        match entry.verdict {
            _ if self.is_discarded => {}
            Verdict::Refused => self.audit.note(entry, Verdict::Refused),
            _ => self.audit.send(Kind::Changes, entry, self.written.take()),
        }
    }
}

impl Writer {
    fn line(&self, entry: Entry) -> String {
        Entry {
            time: timestamp(self.clock.now().wall),
            node: self.node.clone(),
            ..entry
        }
        .line()
    }

    fn divert(&self, line: &str, reason: &str) {
        self.diverted.add();
        warn!(reason, entry = %line, "cannot write to the audit log");
    }

    fn write(&self, files: &mut Files, kind: Kind, line: &str) {
        match files.write(&self.place, kind, line) {
            Ok(()) => self.written.add(),
            Err(error) => self.divert(line, &error.to_string()),
        }
    }

    fn work(&self, jobs: &Receiver<Job>) {
        let (mut files, mut synced, mut counted) = (Files::default(), Millis(0), Millis(0));
        loop {
            // Whoever waits for a job goes on when its sender is dropped.
            let flush = match jobs.recv_timeout(Duration::from_millis(SYNC.0)) {
                Ok(Job::Write(kind, line, _written)) => {
                    self.write(&mut files, kind, &line);
                    None
                }
                Ok(Job::Flush(done)) => Some(done),
                Err(RecvTimeoutError::Timeout) => None,
                Err(RecvTimeoutError::Disconnected) => return,
            };
            let now = self.clock.now().mono;
            if flush.is_some() || now.since(counted) >= WINDOW {
                counted = now;
                let repeated = std::mem::take(&mut *self.repeated.lock());
                for entry in repeated.into_values().filter(|entry| entry.repetitions > 0) {
                    self.write(&mut files, Kind::Access, &self.line(entry));
                }
            }
            if flush.is_some() || now.since(synced) >= SYNC {
                synced = now;
                if let Err(error) = files.sync() {
                    warn!(%error, "cannot sync the audit log");
                }
            }
        }
    }
}

#[cfg(test)]
mod tests;
