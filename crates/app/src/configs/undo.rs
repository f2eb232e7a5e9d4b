//! Undoes the last change of a configuration.

use rollcall_consensus::parts::configurations::{Audience, Condition, Entry, What, Which};
use rollcall_consensus::parts::rollouts;
use rollcall_core::ConfigurationKey;
use rollcall_domain::configs::draft::Draft;
use rollcall_domain::configs::table::Releases;
use rollcall_domain::configs::writer::Writer;
use rollcall_runtime::executor::Executor;

use super::{Configurations, Refusal};

/// Number of entries of the history that are read at a time.
const PAGE: usize = 100;

impl Configurations {
    /// Publishes the text that the configuration had before its last change. Removes a configuration that was created by
    /// its last change, and brings back one that was removed. The same holds for a gray release. Returns false when there
    /// is no history.
    ///
    /// # Errors
    /// As [`Configurations::publish`], with [`Refusal::Conflict`] when somebody else has changed the text meanwhile.
    pub async fn undo(
        &self,
        key: &ConfigurationKey,
        mut author: Writer,
        exec: &Executor,
    ) -> Result<bool, Refusal> {
        self.check_no_upstream("an undo")?;
        author.standing.reverts = true;
        let releases = self.table().releases(key);
        let Some(last) = self.last_change(key, &releases).await? else {
            return Ok(false);
        };
        if last.what == What::Created {
            self.remove(key, last.which, author, exec).await?;
            return Ok(true);
        }
        if last.which == Which::Beta {
            let stored_key = last.key.clone();
            let rollout = self
                .history
                .read(move |rows| rollouts::last(rows, &stored_key))
                .await?;
            if rollout.is_some_and(|rollout| rollout.id == last.release.id) {
                if last.what == What::Removed {
                    return Err(Refusal::WithdrawnRollout);
                }
                // All steps of a rollout are one change.
                self.remove(key, last.which, author, exec).await?;
                return Ok(true);
            }
        }
        let text = self.text(last.release.version).await?;
        let (addresses, tag) = match last.release.audience {
            Some(Audience::Addresses(addresses)) => (Some(addresses), None),
            Some(Audience::Tag(tag)) => (None, Some(tag)),
            None => (None, None),
        };
        let draft = Draft {
            namespace: key.namespace().to_owned(),
            group: key.group().to_owned(),
            data_id: key.data_id().to_owned(),
            text: String::from_utf8_lossy(&text).into_owned(),
            attributes: last.release.attributes,
            addresses,
            tag,
            condition: match releases.get(&last.which) {
                Some(now) => Condition::Md5(now.md5_text()),
                None => Condition::Absent,
            },
            author,
        };
        self.publish(draft, exec).await?;
        Ok(true)
    }

    /// The entry about the last change. Skips publications that have changed nothing, such as a repeated request.
    async fn last_change(&self, key: &ConfigurationKey, now: &Releases) -> Result<Option<Entry>, Refusal> {
        let mut ended_gray: Option<Entry> = None;
        for numbers in self.history(key).await?.chunks(PAGE) {
            for (_, entry) in self.entries(numbers.to_vec()).await? {
                let former = (
                    &entry.release.md5,
                    &entry.release.attributes,
                    &entry.release.audience,
                );
                let is_same = now
                    .get(&entry.which)
                    .is_some_and(|now| (&now.md5, &now.attributes, &now.audience) == former);
                // A promotion or a removal also ends gray releases. Then the change of the formal release counts.
                if ended_gray.as_ref().is_some_and(|gray| gray.time != entry.time) {
                    return Ok(ended_gray);
                }
                match entry.what {
                    What::Changed if is_same => {}
                    What::Removed if entry.which != Which::Formal => ended_gray = ended_gray.or(Some(entry)),
                    _ => return Ok(Some(entry)),
                }
            }
        }
        Ok(ended_gray)
    }
}
