//! Rollouts. The content of each file is its gray release by addresses, and each command changes all of them together with the
//! row. Steps and findings are opaque here, so a new field in them needs no new command.

mod apply;
pub(in crate::parts) mod forms;
#[cfg(test)]
pub(crate) mod tests;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;
use vec1::Vec1;

pub(in crate::parts) use self::apply::edit_beside;
use crate::parts::configurations::rules::{Exemption, RuleViolation};
use crate::parts::configurations::{self, Author, Authorship, ChangeKind, Edit, Key, ReleaseKey, Text};
use crate::parts::notices::NoticeKind;
use crate::tables::{ReadRows, RowsError, Tables};

/// A rollout. A configuration keeps the last one that it had alone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rollout {
    /// Number of the write that has started it.
    pub id: u64,
    /// Number of the write that has changed it last.
    pub revision: u64,
    /// Its files, which are in one namespace. At least one has a content.
    pub files: Vec1<RolloutFile>,
    /// Who has started it, and so is the author of its publications.
    pub author: Author,
    /// What the author has said.
    pub note: Option<SmolStr>,
    /// True while it has the gray releases.
    pub is_gray: bool,
    /// The ordinary write that has ended it.
    pub interruption: Option<Interruption>,
    /// Plan, steps and chosen addresses, as the writer has encoded them.
    pub state: String,
}

/// The change of one configuration in a rollout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RolloutFile {
    /// The configuration.
    pub key: Key,
    /// The version of the formal release that it replaces; 0 for a new configuration.
    pub base: u64,
    /// MD5 of its content. `None` for a removal, which waits for the promotion.
    pub md5: Option<[u8; 16]>,
}

impl Rollout {
    /// The id of the gray release of this configuration.
    pub fn release_id(&self, key: &Key) -> Option<u64> {
        let mut files = (self.id..).zip(&self.files);
        files
            .find(|(_, file)| file.key == *key && file.md5.is_some())
            .map(|(id, _)| id)
    }
}

/// Names the row of a rollout.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RowName {
    /// That of one configuration.
    File(Key),
    /// That of several, by its id.
    Set(u64),
}

/// An ordinary write that has ended a rollout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Interruption {
    /// True when it has changed the formal release; false when it has only withdrawn the gray one.
    pub supersedes: bool,
    /// Its author.
    pub by: Author,
    /// When, in milliseconds since 1970.
    pub time: u64,
}

/// What the [notice](crate::parts::notices::Notice) of a command says.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// What has happened.
    pub kind: NoticeKind,
    /// One line for people.
    pub reason: SmolStr,
    /// Further fields, as a JSON object.
    pub details: String,
}

/// The start of a rollout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Start {
    /// Each publishes a content for the addresses of the first step, or names a removal.
    pub edits: Vec1<Edit>,
    /// As [`Rollout::state`].
    pub state: String,
    /// Its notice.
    pub report: Report,
}

/// The next state of a rollout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Update {
    /// One of its configurations.
    pub key: Key,
    /// The revision that the rollout must have. So a former leader decides nothing.
    pub revision: u64,
    /// As [`Rollout::state`].
    pub state: String,
    /// What becomes of the content.
    pub effect: Effect,
    /// Its notice, if any.
    pub report: Option<Report>,
    /// Who, and when. The leader is the default author.
    pub origin: Authorship,
}

/// What becomes of the content of a rollout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Effect {
    /// Nothing.
    None,
    /// These readers get it, and no others: entries of an audience, with commas between them.
    Widen(SmolStr),
    /// It becomes the formal release.
    Promote,
    /// It is withdrawn.
    Withdraw,
}

/// A change of a rollout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "forms::StoredCommand", into = "forms::StoredCommand")]
pub enum Command {
    /// Starts one, if no configuration has a gray release. Without a formal release, the edit must name the base version 0.
    Start(Box<Start>, Exemption),
    /// Changes one.
    Update(Box<Update>),
    /// Removes the one with this revision, unless it has the gray release.
    Forget(RowName, u64),
}

/// What a command has done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// It is done.
    Done {
        /// The id of the rollout.
        id: u64,
    },
    /// Nothing has changed, because the rollout or the releases are not as the command expects.
    Conflict,
    /// Nothing has changed, because a rule forbids it.
    Forbidden(Box<RuleViolation>),
}

/// A rollout has changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// Its row.
    pub name: RowName,
    /// Its new state; `None`: removed.
    pub now: Option<Box<Rollout>>,
}

/// True when the gray release with this id is that of a rollout, as far as the store still knows.
///
/// # Errors
/// The disk does not answer, or its answer is damaged.
pub fn has_made(rows: &dyn ReadRows, key: &Key, id: u64) -> Result<bool, RowsError> {
    let alone = Tables::read_only(rows, |tables| forms::get(tables, &RowName::File(key.clone())))?;
    let mut both = alone.into_iter().chain(forms::last_set_until(rows, id)?);
    Ok(both.any(|rollout| rollout.release_id(key) == Some(id)))
}

/// True while a rollout has the gray release of a configuration.
///
/// # Errors
/// As [`has_made`].
pub fn is_open(rows: &dyn ReadRows, key: &Key) -> Result<bool, RowsError> {
    Tables::read_only(rows, |tables| has_gray_release(tables, key))
}

/// The text of the gray release with this id.
///
/// # Errors
/// As [`has_made`].
pub fn text(rows: &dyn ReadRows, key: &Key, id: u64) -> Result<Option<Text>, RowsError> {
    release(rows, key, id)?.map_or(Ok(None), |release| configurations::text(rows, release.version))
}

/// The gray release with this id: the present one, or else that of its removal in the history.
///
/// # Errors
/// As [`has_made`].
pub fn release(
    rows: &dyn ReadRows,
    key: &Key,
    id: u64,
) -> Result<Option<configurations::Release>, RowsError> {
    let mut releases = Tables::read_only(rows, |tables| configurations::releases(tables, key))?.into_iter();
    if let Some((_, gray)) = releases.find(|(which, gray)| *which == ReleaseKey::Beta && gray.id == id) {
        return Ok(Some(gray));
    }
    let numbers = configurations::entries(rows, key)?.into_iter();
    for number in numbers.take_while(|number| *number >= configurations::first_number(id)) {
        if let Some(entry) = configurations::entry(rows, number)?
            && (&entry.which, entry.what, entry.release.id) == (&ReleaseKey::Beta, ChangeKind::Removed, id)
        {
            return Ok(Some(entry.release));
        }
    }
    Ok(None)
}

/// True while a rollout has the gray release of a configuration.
pub(in crate::parts) fn has_gray_release(tables: &mut Tables<'_>, key: &Key) -> bool {
    apply::find(tables, key).is_some_and(|rollout| rollout.is_gray)
}
