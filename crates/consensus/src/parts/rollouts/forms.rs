//! The rows of rollouts, and the bytes of their commands. A rollout of one file has those of 0.8.0, which knew no others.
//!
//! A rollout of several files has a table of its own, and while it is open an index by its files. So a released command meets
//! it only while it is open.

use std::ops::ControlFlow;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;
use vec1::Vec1;

use super::{Change, Command, Interruption, Report, Rollout, RolloutFile, RowName, Start, Update};
use crate::parts::configurations::rules::Exemption;
use crate::parts::configurations::{Author, Edit, Key};
use crate::parts::table_numbers::{OPEN_ROLLOUT_OF, ROLLOUTS, ROLLOUTS_OF_SETS};
use crate::tables::{ReadRows, RowChange, RowsError, Tables, encode, full_key};

#[derive(Serialize, Deserialize)]
struct RowOfOne {
    id: u64,
    revision: u64,
    base: u64,
    md5: [u8; 16],
    author: Author,
    note: Option<SmolStr>,
    is_gray: bool,
    interruption: Option<Interruption>,
    state: String,
}

fn decode_one(key: Key, row: &[u8]) -> Option<Rollout> {
    let one: RowOfOne = postcard::from_bytes(row).ok()?;
    Some(Rollout {
        id: one.id,
        revision: one.revision,
        files: Vec1::new(RolloutFile {
            key,
            base: one.base,
            md5: Some(one.md5),
        }),
        author: one.author,
        note: one.note,
        is_gray: one.is_gray,
        interruption: one.interruption,
        state: one.state,
    })
}

fn row_key(key: &Key) -> Vec<u8> {
    encode(key).unwrap_or_default()
}

impl Rollout {
    /// The name of its row.
    pub fn row_name(&self) -> RowName {
        match self.files.as_slice() {
            [file] => RowName::File(file.key.clone()),
            _ => RowName::Set(self.id),
        }
    }
}

impl Change {
    /// Reads a changed row.
    pub(in crate::parts) fn read(row: &RowChange) -> Option<Change> {
        let name = match row.table {
            ROLLOUTS => RowName::File(postcard::from_bytes(&row.key).ok()?),
            _ => RowName::Set(u64::from_be_bytes(*row.key.first_chunk()?)),
        };
        let now = match (&row.value, &name) {
            (None, _) => None,
            (Some(value), RowName::File(key)) => Some(decode_one(key.clone(), value)?),
            (Some(value), RowName::Set(_)) => Some(postcard::from_bytes(value).ok()?),
        };
        let now = now.map(Box::new);
        Some(Change { name, now })
    }
}

pub(super) fn get(tables: &mut Tables<'_>, name: &RowName) -> Option<Rollout> {
    match name {
        RowName::File(key) => decode_one(key.clone(), &tables.get(ROLLOUTS, &row_key(key))?),
        RowName::Set(id) => postcard::from_bytes(&tables.get(ROLLOUTS_OF_SETS, &id.to_be_bytes())?).ok(),
    }
}

/// The open rollout of several files that has this one.
pub(super) fn open_set(tables: &mut Tables<'_>, key: &Key) -> Option<Rollout> {
    let id = tables.get(OPEN_ROLLOUT_OF, &row_key(key))?;
    get(tables, &RowName::Set(u64::from_be_bytes(id.try_into().ok()?)))
}

/// The last rollout of several files that has begun with this version, or before it.
pub(super) fn last_set_until(rows: &dyn ReadRows, version: u64) -> Result<Option<Rollout>, RowsError> {
    let [first, end] = [0, version.saturating_add(1)].map(|id| full_key(ROLLOUTS_OF_SETS, &id.to_be_bytes()));
    let mut last = None;
    rows.scan_back(first.as_slice()..end.as_slice(), &mut |_, row| {
        last = postcard::from_bytes(row).ok();
        ControlFlow::Break(())
    })?;
    Ok(last)
}

pub(super) fn put(tables: &mut Tables<'_>, rollout: &Rollout) {
    if let [file] = rollout.files.as_slice() {
        let one = RowOfOne {
            id: rollout.id,
            revision: rollout.revision,
            base: file.base,
            md5: file.md5.unwrap_or_default(),
            author: rollout.author.clone(),
            note: rollout.note.clone(),
            is_gray: rollout.is_gray,
            interruption: rollout.interruption.clone(),
            state: rollout.state.clone(),
        };
        return tables.put(ROLLOUTS, &row_key(&file.key), encode(&one).unwrap_or_default());
    }
    let id = rollout.id.to_be_bytes();
    tables.put(ROLLOUTS_OF_SETS, &id, encode(rollout).unwrap_or_default());
    for file in &rollout.files {
        match rollout.is_gray {
            true if rollout.revision > rollout.id => {}
            true => tables.put(OPEN_ROLLOUT_OF, &row_key(&file.key), id.to_vec()),
            false => tables.remove(OPEN_ROLLOUT_OF, &row_key(&file.key)),
        }
    }
}

pub(super) fn remove(tables: &mut Tables<'_>, name: &RowName) {
    match name {
        RowName::File(key) => tables.remove(ROLLOUTS, &row_key(key)),
        RowName::Set(id) => tables.remove(ROLLOUTS_OF_SETS, &id.to_be_bytes()),
    }
}

#[derive(Serialize, Deserialize)]
pub(in crate::parts) struct StartOfOne(Edit, String, Report);

impl From<Start> for StartOfOne {
    fn from(start: Start) -> Self {
        StartOfOne(start.edits.split_off_first().0, start.state, start.report)
    }
}

impl From<StartOfOne> for Start {
    fn from(StartOfOne(edit, state, report): StartOfOne) -> Self {
        let edits = Vec1::new(edit);
        Start { edits, state, report }
    }
}

#[derive(Serialize, Deserialize)]
pub(super) enum StoredCommand {
    StartOne(Box<StartOfOne>, Exemption),
    Update(Box<Update>),
    ForgetOne(Key, u64),
    StartSeveral(Box<Start>, Exemption),
    ForgetSeveral(u64, u64),
}

impl From<Command> for StoredCommand {
    fn from(command: Command) -> Self {
        match command {
            Command::Start(start, exemption) => match start.edits.len() {
                1 => StoredCommand::StartOne(Box::new((*start).into()), exemption),
                _ => StoredCommand::StartSeveral(start, exemption),
            },
            Command::Update(update) => StoredCommand::Update(update),
            Command::Forget(RowName::File(key), revision) => StoredCommand::ForgetOne(key, revision),
            Command::Forget(RowName::Set(id), revision) => StoredCommand::ForgetSeveral(id, revision),
        }
    }
}

impl From<StoredCommand> for Command {
    fn from(stored: StoredCommand) -> Self {
        match stored {
            StoredCommand::StartOne(start, exemption) => Command::Start(Box::new((*start).into()), exemption),
            StoredCommand::StartSeveral(start, exemption) => Command::Start(start, exemption),
            StoredCommand::Update(update) => Command::Update(update),
            StoredCommand::ForgetOne(key, revision) => Command::Forget(RowName::File(key), revision),
            StoredCommand::ForgetSeveral(id, revision) => Command::Forget(RowName::Set(id), revision),
        }
    }
}
