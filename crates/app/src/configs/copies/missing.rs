//! Keeps a new store from destroying the last copies of configurations, those of the clients.
//!
//! Suppose that a node has lost its volume. An application connects again, and listens with the MD5 of `a.yaml`. If it heard of a
//! change, it would ask, get "does not exist", and delete its local copy. So on the first day of a store, such an MD5 for a name
//! that the store has never had marks the name as missing. That name then awaits its import, as all do with `awaits_import`.
//!
//! A mark counts at this node at once, and at the others when the store has it.

use std::time::{Duration, UNIX_EPOCH};

use futures_util::future::BoxFuture;
use rollcall_configs::draft::{store_key, table_key};
use rollcall_configs::refusal::Refusal;
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::configurations::marks::Mark;
use rollcall_consensus::parts::configurations::{
    self as part, Action, Command, Edit, Key, Outcome, ReleaseKey,
};
use rollcall_core::{ConfigurationKey, Metrics, Millis, Now};
use tokio::time::sleep;
use tracing::{debug, warn};

use crate::application::Application;
use crate::configs::copies::ClientCopies;

/// Age up to which a store sets marks. An established one answers as Nacos does.
const FIRST_DAY: Duration = Duration::from_hours(24);
/// A history of this size keeps the removals of a day: those with the most entries give way first.
const AMPLE_HISTORY: u64 = 256 << 20;
/// Pause after a write has failed, as it does without a quorum.
const SAVE_BACKOFF: Duration = Duration::from_secs(1);

impl ClientCopies {
    /// Says that all configurations of a former server are here, or that there are none to bring.
    ///
    /// # Errors
    /// [`Refusal::Store`].
    pub async fn declare_complete(&self) -> Result<(), Refusal> {
        Ok(self.store.execute(Command::Complete).await.map(drop)?)
    }

    /// Refuses reads while the configurations of a former server are missing.
    ///
    /// # Errors
    /// [`Refusal::NotImported`].
    pub fn check_imported(&self) -> Result<(), Refusal> {
        match self.settings.awaits_import && !self.table.is_complete() {
            true => Err(Refusal::NotImported),
            false => Ok(()),
        }
    }

    /// Checks that a client may hear that this configuration does not exist.
    ///
    /// # Errors
    /// [`Refusal::NotImported`], [`Refusal::Missing`].
    pub fn check_not_awaited(&self, key: &ConfigurationKey) -> Result<(), Refusal> {
        self.check_imported()?;
        match self.is_missing(key) {
            true => Err(Refusal::Missing),
            false => Ok(()),
        }
    }

    pub(crate) fn is_missing(&self, key: &ConfigurationKey) -> bool {
        matches!(self.marks.get(key), Some(Mark::Missing(_))) && !self.table.is_complete()
    }

    /// The missing name that these edits remove.
    pub(crate) fn missing_in(&self, edits: &[Edit]) -> Option<Key> {
        match &edits.first().filter(|_| edits.len() == 1)?.action {
            Action::Remove(key, ReleaseKey::Formal) if self.is_missing(&table_key(key)) => Some(key.clone()),
            _ => None,
        }
    }

    /// Lets a missing name count as removed.
    pub(crate) async fn give_up(&self, key: Key) -> Result<Outcome, Refusal> {
        self.store.execute(Command::Mark(vec![(key, Mark::Had)])).await?;
        Ok(Outcome::Removed)
    }

    /// The names that are missing, each with the time at which a listener has shown that.
    pub(crate) fn missing(&self) -> Vec<(ConfigurationKey, u64)> {
        if self.table.is_complete() {
            return Vec::new();
        }
        self.marks.missing()
    }

    /// Of names of which a client has copies, those that show that data are lost. Catch up before this call.
    pub(crate) async fn lost(
        &self,
        mut keys: Vec<ConfigurationKey>,
        now: Now,
    ) -> Result<Vec<ConfigurationKey>, StoreError> {
        keys.retain(|key| {
            self.table.releases(key).all().next().is_none() && self.marks.get(key) != Some(Mark::Had)
        });
        if keys.is_empty() || !self.may_lack_names(now) {
            return Ok(Vec::new());
        }
        self.rows
            .read(move |rows| {
                let mut lost = Vec::new();
                for key in keys {
                    if part::entries(rows, &store_key(&key))?.is_empty() {
                        lost.push(key);
                    }
                }
                Ok(lost)
            })
            .await
    }

    /// Marks a name that [`ClientCopies::lost`] has returned.
    pub(super) fn mark_missing(&self, key: &ConfigurationKey, now: Now) {
        if self.marks.note(key, Mark::Missing(now.wall.0)) {
            warn!(
                configuration = %key,
                "a listener has a configuration that this new store has never had, so queries for it get 503. Restore a backup, \
                 publish or remove it, or run `rollcall config complete`"
            );
        }
        self.end_mark_if_published(key);
    }

    /// Takes a mark of the store.
    pub(crate) fn take_mark(&self, key: &ConfigurationKey, mark: Mark) {
        self.marks.take(key, mark);
        self.end_mark_if_published(key);
    }

    /// Follows a change of a formal release that the table has taken.
    pub(crate) fn follow_in_marks(&self, key: &ConfigurationKey, is_removed: bool, now: Now) {
        let is_in_history =
            self.settings.history_life >= FIRST_DAY && self.settings.history_bytes >= AMPLE_HISTORY;
        if self.marks.get(key).is_some() || (is_removed && !is_in_history && self.may_lack_names(now)) {
            self.marks.note(key, Mark::Had);
        }
    }

    fn end_mark_if_published(&self, key: &ConfigurationKey) {
        if self.table.coming_releases(key).formal().is_some() {
            self.marks.note(key, Mark::Had);
        }
    }

    /// True on the first day of the store, unless its data are declared complete or come from another server.
    fn may_lack_names(&self, now: Now) -> bool {
        let joined = self
            .store
            .joined()
            .and_then(|time| time.duration_since(UNIX_EPOCH).ok());
        // A member with a new disk has joined an old store, whose configurations show its age.
        let created = self.table.first_created().map(Duration::from_millis);
        let Millis(now) = now.earliest();
        let is_recent = |time: Duration| Duration::from_millis(now) < time + FIRST_DAY;
        joined.is_some_and(is_recent)
            && created.is_none_or(is_recent)
            && !self.table.is_complete()
            && !self.upstream.is_set()
    }

    pub(crate) fn metrics(&self, out: &mut Metrics) {
        out.gauge(
            "rollcall_configurations_missing",
            "Configurations that listeners have, and that this new store has never had. Queries for them get 503",
            self.missing().len(),
        );
        self.unconfirmed.metrics(out);
    }
}

/// Writes the marks of this node to the store, until it is dropped.
pub(crate) fn save_marks(app: Application) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let copies = &app.configurations().copies;
        loop {
            let marks = copies.marks.unsaved();
            if marks.is_empty() {
                copies.marks.changed.notified().await;
                continue;
            }
            let rows = marks.iter().map(|(key, mark)| (store_key(key), *mark));
            let command = rollcall_consensus::Command::from(Command::Mark(rows.collect()));
            // A refused write would count as a failed one of a client.
            let is_possible = app.store().status().leader.is_some();
            let write = async {
                let written = app.store().write(&command).await;
                written.inspect_err(|error| debug!(%error, "cannot save the marks of names now"))
            };
            if is_possible && write.await.is_ok() {
                copies.marks.saved(&marks);
            } else {
                sleep(SAVE_BACKOFF).await;
            }
        }
    })
}
