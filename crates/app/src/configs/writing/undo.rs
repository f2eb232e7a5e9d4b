//! Undoes the last change of a configuration.

use rollcall_configs::draft::Draft;
use rollcall_configs::table::Releases;
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::configurations::{
    Attributes, Audience, ChangeKind, Condition, Entry, ReleaseKey, first_number, version_of,
};
use rollcall_consensus::parts::rollouts;
use rollcall_core::ConfigurationKey;
use rollcall_runtime::executor::Executor;

use crate::configs::{Configurations, Refusal};

/// Number of entries of the history that are read at a time.
const PAGE: usize = 100;

impl Configurations {
    /// Publishes the text that the configuration had before its last change. Removes a configuration that was created by
    /// its last change, and brings back one that was removed. The same holds for a gray release. Returns false when the
    /// history lacks that change.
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
        if last.what == ChangeKind::Created {
            // Only a copy, as from a backup or a bridge, has no address. Its last change was made elsewhere.
            if last.which == ReleaseKey::Formal && last.by.ip.is_empty() {
                return Ok(false);
            }
            return self.undo_creation(key, last.which, author, exec).await;
        }
        if last.which == ReleaseKey::Beta {
            let (stored_key, id) = (last.key.clone(), last.release.id);
            if self
                .history
                .read(move |rows| rollouts::has_made(rows, &stored_key, id))
                .await?
            {
                if last.what == ChangeKind::Removed {
                    return Err(Refusal::WithdrawnRollout);
                }
                // All steps of a rollout are one change.
                return self.undo_creation(key, last.which, author, exec).await;
            }
        }
        let text = self.text(last.release.version).await?;
        let (addresses, tag) = match last.release.audience {
            Some(Audience::Addresses(addresses)) => (Some(addresses), None),
            Some(Audience::Tag(tag)) => (None, Some(tag)),
            None => (None, None),
        };
        let attributes = self.restoring(key, &last.which, last.release.attributes);
        let draft = Draft {
            namespace: key.namespace().to_owned(),
            group: key.group().to_owned(),
            data_id: key.data_id().to_owned(),
            text: String::from_utf8_lossy(&text).into_owned(),
            attributes,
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

    /// The attributes with which a publication brings back these former ones.
    pub(crate) fn restoring(
        &self,
        key: &ConfigurationKey,
        which: &ReleaseKey,
        mut attributes: Attributes,
    ) -> Attributes {
        // These two would stay as they are if the publication did not mention them.
        if let Some(now) = self.table.releases(key).get(which) {
            if now.attributes.app.is_some() {
                attributes.app.get_or_insert_default();
            }
            if now.attributes.tags.is_some() {
                attributes.tags.get_or_insert_default();
            }
        }
        attributes
    }

    /// Removes a release. It is a conflict if somebody else was faster.
    async fn undo_creation(
        &self,
        key: &ConfigurationKey,
        which: ReleaseKey,
        author: Writer,
        exec: &Executor,
    ) -> Result<bool, Refusal> {
        if self.remove(key, which, author, exec).await? {
            Ok(true)
        } else {
            Err(Refusal::Conflict)
        }
    }

    /// The entry about the last change. Skips publications that have changed nothing, such as a repeated request.
    async fn last_change(&self, key: &ConfigurationKey, now: &Releases) -> Result<Option<Entry>, Refusal> {
        let mut ended_gray: Option<Entry> = None;
        let mut is_write_whole = true;
        for numbers in self.history(key).await?.chunks(PAGE) {
            for (number, entry) in self.entries(numbers.to_vec()).await? {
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
                is_write_whole = number == first_number(version_of(number));
                match entry.what {
                    ChangeKind::Changed if is_same => {}
                    ChangeKind::Removed if entry.which != ReleaseKey::Formal => {
                        ended_gray = ended_gray.or(Some(entry))
                    }
                    _ => return Ok(Some(entry)),
                }
            }
        }
        // The history may have dropped the formal part of a promotion or a removal. The gray release alone would not undo it.
        Ok(ended_gray.filter(|_| is_write_whole))
    }
}
