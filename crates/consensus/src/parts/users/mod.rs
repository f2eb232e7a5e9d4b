//! Users, their roles and permissions, machine tokens, and the keys of tokens.
//!
//! A role exists while a row names it. The server checks the form of all texts before it sends a command.

mod rows;

use std::ops::ControlFlow;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

pub use self::rows::{
    ADMINISTRATOR, ExternalUser, Grant, GroupRole, Key, Machine, Provider, Row, Secret, User,
};
use crate::parts::table_numbers::USERS;
use crate::tables::{ReadRows, RowChange, RowsError, Tables, full_key};

/// A change of one row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Adds a row that does not exist yet.
    Add(Row),
    /// Removes a row.
    Remove(Key),
    /// Changes a user.
    Edit(SmolStr, Vec<Edit>),
    /// Adds this administrator, unless there is one.
    FirstAdministrator(User),
    /// Makes this key the one that signs tokens. The present one stays valid, and the one before ends.
    RotateKey(Secret),
    /// Writes a row of a backup. A user without a hash keeps the present password.
    Restore(Row),
    /// Notes what a provider says about a user. A new user is created with this time, in milliseconds since 1970. The outcome
    /// is [`Outcome::Exists`] when the name is somebody else's.
    Link(ExternalUser, u64),
    /// Writes a machine token with its maker.
    PutMachine {
        /// The token.
        machine: Machine,
        /// As [`Machine::maker`].
        maker: SmolStr,
        /// True does as [`Command::Restore`], and false as [`Command::Add`].
        replaces: bool,
    },
    /// As [`Command::Link`], for a subject that is new to its name. The outcome is also [`Outcome::Exists`] when the subject
    /// has another name.
    Bind {
        /// The new row.
        user: ExternalUser,
        /// The subject that the name has had; empty for none.
        former: SmolStr,
        /// When a new user is created, in milliseconds since 1970.
        time: u64,
    },
    /// Writes a user of a backup with its times, in place of a present one of that name. So its tokens are valid again.
    Reinstate(User),
}

/// A change of a user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Edit {
    /// Sets the hash of the password.
    Password(Secret),
    /// Locks or unlocks the user.
    Lock(bool),
    /// Revokes all tokens of the user.
    RevokeTokens {
        /// The present time, in milliseconds since 1970.
        time: u64,
        /// As [`User::spared`].
        spared: Option<u64>,
    },
    /// Gives a role.
    AddRole(SmolStr),
    /// Takes a role away.
    RemoveRole(SmolStr),
}

/// What a command has done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The row before and after the command.
    Done(Box<[Option<Row>; 2]>),
    /// Nothing has changed, because the row, or an administrator, exists already.
    Exists,
    /// Nothing has changed, because there is no such row.
    Missing,
    /// Nothing has changed, because no administrator would be left.
    LastAdministrator,
}

/// A row that has changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The name of the row.
    pub key: Key,
    /// The new row; `None`: removed.
    pub now: Option<Row>,
}

impl Change {
    /// Reads a row of the table. A row of an unknown form counts as removed, so it gives no rights.
    pub(super) fn read(row: &RowChange) -> Option<Change> {
        Some(Change {
            key: postcard::from_bytes(&row.key).ok()?,
            now: row.value.as_deref().and_then(read_row),
        })
    }
}

impl Command {
    /// The row that the command changes.
    pub fn key(&self) -> Key {
        match self {
            Command::Add(row) | Command::Restore(row) => row.key(),
            Command::Remove(key) => key.clone(),
            Command::Edit(name, _)
            | Command::FirstAdministrator(User { name, .. })
            | Command::Reinstate(User { name, .. }) => Key::User(name.clone()),
            Command::RotateKey(_) => Key::TokenKeys,
            Command::Link(user, _) | Command::Bind { user, .. } => Key::External(user.name.clone()),
            Command::PutMachine { machine, .. } => Key::Machine(machine.name.clone()),
        }
    }

    /// The command that also stores the maker, if this one writes a machine token that has one.
    pub fn with_maker(&self) -> Option<Command> {
        let (Command::Add(Row::Machine(machine)) | Command::Restore(Row::Machine(machine))) = self else {
            return None;
        };
        Some(Command::PutMachine {
            maker: machine.maker.clone()?,
            machine: machine.clone(),
            replaces: matches!(self, Command::Restore(_)),
        })
    }

    /// Does what the command says.
    pub(super) fn apply(self, tables: &mut Tables<'_>) -> Outcome {
        let key = self.key();
        let before = tables.get(USERS, &key.bytes()).as_deref().and_then(read_row);
        let mut after = match (self, before.clone()) {
            (Command::Add(_) | Command::PutMachine { replaces: false, .. }, Some(_)) => {
                return Outcome::Exists;
            }
            (Command::PutMachine { machine, maker, .. }, _) => Some(Row::Machine(Machine {
                maker: Some(maker),
                ..machine
            })),
            (Command::FirstAdministrator(_), _) if n_administrators(tables) > 0 => return Outcome::Exists,
            (Command::Link(user, time), known) => match claim_name(tables, &user, known, time) {
                true => Some(Row::External(user)),
                false => return Outcome::Exists,
            },
            (Command::Bind { user, former, time }, known) => match may_bind(tables, &user, known, &former) {
                true => {
                    provide_user(tables, &user.name, time);
                    Some(Row::External(user))
                }
                false => return Outcome::Exists,
            },
            (Command::Remove(_), Some(_)) => None,
            (Command::Edit(_, edits), Some(Row::User(user))) => {
                Some(Row::User(edits.into_iter().fold(user, edited)))
            }
            (Command::Remove(_) | Command::Edit(..), _) => return Outcome::Missing,
            (Command::FirstAdministrator(user) | Command::Restore(Row::User(user)), Some(Row::User(old))) => {
                Some(Row::User(replaced(old, user)))
            }
            (Command::FirstAdministrator(user) | Command::Reinstate(user), _) => Some(Row::User(user)),
            (Command::RotateKey(new), Some(Row::TokenKeys(keys))) => {
                Some(Row::TokenKeys([new].into_iter().chain(keys).take(2).collect()))
            }
            (Command::RotateKey(new), _) => Some(Row::TokenKeys(vec![new])),
            (Command::Add(row) | Command::Restore(row), _) => Some(row),
        };
        if administers(&before) && !administers(&after) && n_administrators(tables) == 1 {
            return Outcome::LastAdministrator;
        }
        if let Some(Row::Grant(_, given)) = &mut after {
            *given = tables.version();
        }
        match &after {
            Some(row) => write(tables, row),
            None => tables.remove(USERS, &key.bytes()),
        }
        if let (Key::User(name), None) = (key, &after) {
            let external = Key::External(name).bytes();
            if tables.get(USERS, &external).is_some() {
                tables.remove(USERS, &external);
            }
        }
        write(tables, &Row::Version(tables.version()));
        Outcome::Done(Box::new([before, after]))
    }
}

/// Creates the user of `external` if there is none. False when the name is somebody else's.
fn claim_name(tables: &mut Tables<'_>, external: &ExternalUser, known: Option<Row>, time: u64) -> bool {
    let is_own = match known {
        Some(Row::External(known)) => known.subject == external.subject,
        // A name of LDAP identifies its user, so roles from Nacos fit. With OIDC, users may choose their names.
        _ => external.provider == Provider::Ldap || user_row(tables, &external.name).is_none(),
    };
    if is_own {
        provide_user(tables, &external.name, time);
    }
    is_own
}

/// True when the name is as the sender has seen it, and the subject has no other name.
fn may_bind(tables: &mut Tables<'_>, external: &ExternalUser, known: Option<Row>, former: &str) -> bool {
    let is_free = match (known, user_row(tables, &external.name)) {
        (Some(Row::External(known)), _) => known.subject == former || known.subject == external.subject,
        (_, Some(Row::User(user))) => user.may_be_claimed_by(external.provider),
        _ => true,
    };
    let mut has_other_name = false;
    tables.scan(USERS, &[], |_, value| {
        if let Some(Row::External(other)) = read_row(value) {
            has_other_name |= other.subject == external.subject && other.name != external.name;
        }
        ControlFlow::Continue(())
    });
    is_free && !has_other_name
}

fn user_row(tables: &mut Tables<'_>, name: &SmolStr) -> Option<Row> {
    read_row(&tables.get(USERS, &Key::User(name.clone()).bytes())?)
}

/// Creates a user without roles, unless there is one.
fn provide_user(tables: &mut Tables<'_>, name: &SmolStr, time: u64) {
    if user_row(tables, name).is_none() {
        let user = User {
            name: name.clone(),
            created: time,
            not_before: time,
            ..User::default()
        };
        write(tables, &Row::User(user));
    }
}

fn edited(mut user: User, edit: Edit) -> User {
    match edit {
        Edit::Password(hash) => user.hash = Some(hash),
        Edit::Lock(is_locked) => user.is_locked = is_locked,
        Edit::RevokeTokens { time, spared } => {
            // The time rises also when the clock of the node that was asked is behind.
            user.not_before = time.max(user.not_before.saturating_add(1));
            user.spared = spared;
        }
        Edit::AddRole(role) => user.roles.extend([role]),
        Edit::RemoveRole(role) => user.roles.retain(|other| *other != role),
    }
    user
}

/// The user who takes the place of `old`. Revoked tokens stay revoked, and another password revokes all.
fn replaced(old: User, new: User) -> User {
    let (roles, is_locked) = (new.roles, new.is_locked);
    let user = User {
        roles,
        is_locked,
        ..old
    };
    match new.hash.filter(|hash| Some(hash) != user.hash.as_ref()) {
        Some(hash) => {
            let (time, spared) = (new.created, None);
            edited(
                edited(user, Edit::Password(hash)),
                Edit::RevokeTokens { time, spared },
            )
        }
        None => user,
    }
}

fn administers(row: &Option<Row>) -> bool {
    matches!(row, Some(Row::User(user)) if user.can_administer())
}

fn n_administrators(tables: &mut Tables<'_>) -> usize {
    let mut count = 0;
    tables.scan(USERS, &[], |_, value| {
        count += usize::from(administers(&read_row(value)));
        ControlFlow::Continue(())
    });
    count
}

fn write(tables: &mut Tables<'_>, row: &Row) {
    let value = match row {
        Row::Machine(Machine {
            maker: Some(maker), ..
        }) => postcard::to_vec(&(row, maker)),
        _ => postcard::to_vec(row),
    };
    if let Ok(value) = value {
        tables.put(USERS, &row.key().bytes(), value);
    }
}

fn read_row(value: &[u8]) -> Option<Row> {
    let (mut row, rest) = postcard::take_from_bytes(value).ok()?;
    if let Row::Machine(machine) = &mut row {
        machine.maker = postcard::from_bytes(rest).ok();
    }
    Some(row)
}

/// The number in [`Row::Version`]; 0 when there are no rows.
pub(crate) fn version(rows: &dyn ReadRows) -> Result<u64, RowsError> {
    let row = rows.get(&full_key(USERS, &Key::Version.bytes()))?;
    match row.as_deref().and_then(read_row) {
        Some(Row::Version(version)) => Ok(version),
        _ => Ok(0),
    }
}

/// The rows behind the first `skip`, until they have `n_bytes`.
pub(crate) fn page(rows: &dyn ReadRows, mut skip: u64, mut n_bytes: usize) -> Result<Vec<Row>, RowsError> {
    let mut found = Vec::new();
    rows.scan(&[USERS.0], &mut |_, value| {
        if skip > 0 {
            skip -= 1;
        } else {
            found.extend(read_row(value));
            n_bytes = n_bytes.saturating_sub(value.len());
        }
        match n_bytes {
            0 => ControlFlow::Break(()),
            _ => ControlFlow::Continue(()),
        }
    })?;
    Ok(found)
}

#[cfg(test)]
mod tests;
