//! What each command changes.

use std::ops::ControlFlow;

use super::{COUNT, Ciphertext, Command, MAX_VERSIONS, Outcome, Version, VersionId, references};
use crate::parts::bridge;
use crate::parts::configurations::{self, Key};
use crate::parts::proposals;
use crate::parts::table_numbers::{CONFIGURATION_TEXTS, PROPOSAL_TEXTS, SECRETS};
use crate::tables::Tables;

impl Command {
    /// Does what the command says.
    pub(in crate::parts) fn apply(self, tables: &mut Tables<'_>) -> Outcome {
        match self {
            Command::Add(..)
            | Command::Restore(..)
            | Command::AddWithClass(..)
            | Command::RestoreWithClass(..)
            | Command::AddWithEscaping(..)
            | Command::RestoreWithEscaping(..)
                if bridge::is_running(tables) =>
            {
                Outcome::BesideBridge
            }
            Command::Add(id, version) => add(tables, &id, &version, 1),
            Command::AddWithClass(id, version, class) => {
                add(tables, &id, &version.with_class(class), u32::MAX)
            }
            Command::AddWithEscaping(id, version, class, escaping) => {
                let version = version.with_class(class).with_escaping(escaping);
                add(tables, &id, &version, u32::MAX)
            }
            Command::Destroy(id) => destroy(tables, &id),
            Command::Reencrypt(all) => {
                let mut n_replaced = 0;
                for (id, former_nonce, ciphertext) in all {
                    if let Some(mut version) = find(tables, &id)
                        && let Some(present) = &mut version.ciphertext
                        && present.nonce == former_nonce
                    {
                        *present = Ciphertext {
                            class: present.class,
                            escaping: present.escaping,
                            ..ciphertext
                        };
                        put(tables, &id, &version);
                        n_replaced += 1;
                    }
                }
                Outcome::Reencrypted(n_replaced)
            }
            Command::Restore(id, version) => restore(tables, &id, &version),
            Command::RestoreWithClass(id, version, class) => restore(tables, &id, &version.with_class(class)),
            Command::RestoreWithEscaping(id, version, class, escaping) => {
                restore(tables, &id, &version.with_class(class).with_escaping(escaping))
            }
        }
    }
}

/// The number may be at most `max_step` above the highest one.
fn add(tables: &mut Tables<'_>, id: &VersionId, version: &Version, max_step: u32) -> Outcome {
    let last = highest(tables, id);
    let step = id
        .name
        .number
        .saturating_sub(last.as_ref().map_or(0, |last| last.name.number));
    if !(1..=max_step).contains(&step) {
        return Outcome::Conflict;
    }
    // Such a text has passed its review when it named nothing.
    if !has_any(tables, &id.key) && user(tables, &id.key, &references::has_any).is_some() {
        return Outcome::HasReference;
    }
    let destroyed = last.filter(|last| !is_usable(tables, last));
    match destroyed {
        Some(destroyed) => tables.remove(SECRETS, &destroyed.row_key()),
        None if count(tables, 1) => {}
        None => return Outcome::TooMany,
    }
    put(tables, id, version);
    Outcome::Done
}

fn destroy(tables: &mut Tables<'_>, id: &VersionId) -> Outcome {
    let last = highest(tables, id).map_or(0, |last| last.name.number);
    let Some(version) = find(tables, id) else {
        return match (1..last).contains(&id.name.number) {
            true => Outcome::Done,
            false => Outcome::Missing,
        };
    };
    let names_it =
        |content: &[u8]| references::find(content).any(|found| found.version.as_ref() == Some(&id.name));
    if let Some(used) = user(tables, &id.key, &names_it) {
        return used;
    }
    if id.name.number == last {
        put(
            tables,
            id,
            &Version {
                ciphertext: None,
                ..version
            },
        );
    } else {
        tables.remove(SECRETS, &id.row_key());
        count(tables, -1);
    }
    Outcome::Done
}

fn restore(tables: &mut Tables<'_>, id: &VersionId, version: &Version) -> Outcome {
    let present = find(tables, id).map(|present| present.ciphertext);
    match (present, &version.ciphertext) {
        (Some(Some(present)), Some(saved)) if present != *saved => return Outcome::Conflict,
        (Some(Some(_)), _) => return Outcome::Done,
        (_, None) if highest(tables, id).is_some_and(|last| last.name >= id.name) => return Outcome::Done,
        (None, _) if !count(tables, 1) => return Outcome::TooMany,
        _ => put(tables, id, version),
    }
    Outcome::Done
}

/// Changes the number of rows, unless it would be above the limit.
fn count(tables: &mut Tables<'_>, change: i64) -> bool {
    let stored = tables.get(SECRETS, &COUNT).and_then(|row| row.try_into().ok());
    let n_rows = stored.map_or(0, u64::from_be_bytes).saturating_add_signed(change);
    let fits = n_rows <= MAX_VERSIONS;
    if fits {
        tables.put(SECRETS, &COUNT, n_rows.to_be_bytes().to_vec());
    }
    fits
}

/// The first release or open proposal of a configuration whose content `picks` accepts.
fn user(tables: &mut Tables<'_>, key: &Key, picks: &dyn Fn(&[u8]) -> bool) -> Option<Outcome> {
    for (_, release) in configurations::releases(tables, key) {
        let content = tables.get(CONFIGURATION_TEXTS, &release.version.to_be_bytes());
        if content.is_some_and(|content| picks(&content)) {
            return Some(Outcome::UsedByRelease(release.version));
        }
    }
    let mut open = proposals::all_open(tables);
    open.retain(|_, proposal| proposal.file(key).is_some());
    open.into_iter().find_map(|(id, proposal)| {
        let text = tables.get(PROPOSAL_TEXTS, &id.to_be_bytes())?;
        let (_, content) = proposal.contents(&text).find(|(file, _)| file.key == *key)?;
        picks(content).then_some(Outcome::UsedByProposal(id))
    })
}

/// The highest version of the secret that `id` belongs to.
fn highest(tables: &mut Tables<'_>, id: &VersionId) -> Option<VersionId> {
    let mut last = Vec::new();
    tables.scan(SECRETS, &id.prefix(), |key, _| {
        key.clone_into(&mut last);
        ControlFlow::Continue(())
    });
    VersionId::read(&last)
}

/// True when a configuration has a secret, also a destroyed one.
pub(super) fn has_any(tables: &mut Tables<'_>, key: &Key) -> bool {
    let mut is_found = false;
    tables.scan(SECRETS, &postcard::to_vec(key).unwrap_or_default(), |_, _| {
        is_found = true;
        ControlFlow::Break(())
    });
    is_found
}

pub(super) fn is_usable(tables: &mut Tables<'_>, id: &VersionId) -> bool {
    find(tables, id).is_some_and(|version| version.ciphertext.is_some())
}

fn find(tables: &mut Tables<'_>, id: &VersionId) -> Option<Version> {
    Version::read(&tables.get(SECRETS, &id.row_key())?).ok()
}

fn put(tables: &mut Tables<'_>, id: &VersionId, version: &Version) {
    if let Ok(row) = version.row() {
        tables.put(SECRETS, &id.row_key(), row);
    }
}
