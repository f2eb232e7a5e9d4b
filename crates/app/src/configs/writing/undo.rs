//! Takes changes back: the last one of a configuration, or each file of a set.

use rollcall_api_types::configurations::UndoEffect;
use rollcall_configs::draft::{Draft, table_key};
use rollcall_configs::refusal::Refusal;
use rollcall_configs::table::Releases;
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::configurations::{
    Action, Attributes, Audience, ChangeKind, Edit, Entry, Outcome, ReleaseKey, first_number, version_of,
};
use rollcall_consensus::parts::rollouts;
use rollcall_consensus::tables::ReadRows;
use rollcall_core::ConfigurationKey;
use rollcall_runtime::executor::Executor;
use smol_str::SmolStr;

use crate::configs::history::is_copy;
use crate::configs::writing::Writes;
use crate::configs::writing::submit::{CheckedEdit, Grouping};

/// Number of entries of the history that are read at a time.
const PAGE: usize = 100;

impl Writes {
    /// Publishes the text that the configuration had before its last change. Removes a configuration that was created by
    /// its last change, and brings back one that was removed. The same holds for a gray release. Returns `None` when the
    /// history lacks that change.
    ///
    /// # Errors
    /// As [`Writes::publish`], with [`Refusal::Conflict`] when somebody else has changed the text meanwhile.
    pub async fn undo(
        &self,
        key: &ConfigurationKey,
        mut author: Writer,
        exec: &Executor,
    ) -> Result<Option<UndoEffect>, Refusal> {
        self.upstream.check_none("an undo")?;
        author.standing.reverts = true;
        let releases = self.table.releases(key);
        let Some(mut last) = self
            .last_change(key, &releases)
            .await?
            .filter(|last| !is_copy(last))
        else {
            return Ok(None);
        };
        if last.which == ReleaseKey::Beta && last.what != ChangeKind::Created {
            let (stored_key, id) = (last.key.clone(), last.release.id);
            let is_of_rollout = move |rows: &dyn ReadRows| rollouts::has_made(rows, &stored_key, id);
            if self.history.read_rows(is_of_rollout).await? {
                if last.what == ChangeKind::Removed {
                    return Err(Refusal::WithdrawnRollout);
                }
                // All steps of a rollout are one change.
                last.what = ChangeKind::Created;
            }
        }
        let present = releases.get(&last.which).map_or(0, |now| now.version);
        let edit = self.reverting(&last, present, None, &author, exec).await?;
        match self.submit(vec![edit], Grouping::Set, &author, exec).await? {
            Outcome::Refused | Outcome::Missing => Err(Refusal::Conflict),
            _ => Ok(Some(effect_of(&last, &releases))),
        }
    }

    /// The edit that takes the change of one file back, if its release still has the version `present`.
    pub(crate) async fn reverting(
        &self,
        change: &Entry,
        present: u64,
        note: Option<SmolStr>,
        writer: &Writer,
        exec: &Executor,
    ) -> Result<CheckedEdit, Refusal> {
        let Entry {
            key, which, release, ..
        } = change;
        let action = if change.what == ChangeKind::Created {
            Action::Remove(key.clone(), which.clone())
        } else {
            let (key, text) = (table_key(key), self.reads.texts.text(release.version).await?);
            let attributes = self.restoring(&key, which, release.attributes.clone());
            let mut draft = Draft::formal(
                &key,
                String::from_utf8_lossy(&text).into_owned(),
                attributes,
                writer.clone(),
            );
            match release.audience.clone() {
                Some(Audience::Addresses(addresses)) => draft.addresses = Some(addresses),
                Some(Audience::Tag(tag)) => draft.tag = Some(tag),
                None => {}
            }
            let draft = self.contents.check_syntax(draft).await?;
            Action::Publish(Box::new(draft.check(&self.table, exec.node().limits())?))
        };
        let edit = Edit {
            action,
            base: vec![(which.clone(), present)],
            note,
            origin: self.history.authorship(writer, exec),
        };
        self.checked(edit, writer, exec).await
    }

    /// The attributes with which a publication brings back these former ones.
    fn restoring(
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

    /// The entry about the last change. Skips publications that have changed nothing, such as a repeated request.
    async fn last_change(&self, key: &ConfigurationKey, now: &Releases) -> Result<Option<Entry>, Refusal> {
        let mut ended_gray: Option<Entry> = None;
        let mut is_write_whole = true;
        for numbers in self.history.numbers(key).await?.chunks(PAGE) {
            for (number, entry) in self.history.entries(numbers.to_vec()).await? {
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

/// What it does to take back this change, given the releases after it.
fn effect_of(change: &Entry, after: &Releases) -> UndoEffect {
    match after.formal() {
        _ if change.which != ReleaseKey::Formal => UndoEffect::FormerGrayRelease,
        _ if change.what == ChangeKind::Created => UndoEffect::Removed,
        None => UndoEffect::BroughtBack,
        Some(present) if present.md5 == change.release.md5 => UndoEffect::FormerAttributes,
        Some(_) => UndoEffect::FormerContent,
    }
}
