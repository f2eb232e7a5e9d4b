//! Writes changes of users, permissions and tokens to the replicated store.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rollcall_consensus::parts::users::{Command, Edit, Key, Outcome, Row, Secret, User};
use rollcall_core::{Limit, Limits, Millis};
use rollcall_node::rights::{Identity, Session};
use rollcall_users::item::UserItem;
use rollcall_users::validation::{self, UserError, Wanted};
use serde_json::json;

use crate::audit::Changed;
use crate::auth::Users;

impl Users {
    /// Checks a command and writes it. Returns the row before and after, without secrets. The next request at this node sees
    /// the change.
    ///
    /// # Errors
    /// [`UserError`]. After [`UserError::Store`] the change may still take effect.
    pub(crate) async fn write(&self, command: Command) -> Result<Changed, UserError> {
        let limits = match command {
            Command::Restore(_) => Limits::for_restore(),
            _ => self.exec.node().limits(),
        };
        let directory = self.directory();
        if let Some(user) = gets_password(&command) {
            validation::may_have_password(user)?;
            // Else a user could outlast the removal at the provider.
            if directory.external(user).is_some() {
                return Err(UserError::Illegal(
                    "password",
                    Wanted::Other("left out for a user of LDAP or OIDC"),
                ));
            }
        }
        match &command {
            Command::Add(row) | Command::Restore(row) => {
                validation::row(row, limits)?;
                if !directory.rows.contains_key(&row.key()) {
                    limits.check(Limit::Accounts, directory.rows.len() + 1)?;
                }
            }
            Command::Edit(name, edits) => {
                let n_new = edits
                    .iter()
                    .filter(|edit| matches!(edit, Edit::AddRole(_)))
                    .count();
                if let Some(user) = directory.user(name).filter(|_| n_new > 0) {
                    limits.check(Limit::Roles, user.roles.len() + n_new)?;
                }
            }
            Command::Link(user, _) | Command::Bind { user, .. } => {
                validation::row(&Row::External(user.clone()), limits)?;
                if directory.external(&user.name).is_none() {
                    limits.check(Limit::Accounts, directory.rows.len() + 2)?;
                }
            }
            Command::RotateKey(_) if !self.settings.signs_with_generated_key() => {
                return Err(UserError::KeysAreSet);
            }
            _ => {}
        }
        // Make the key now, so that users can log in later while the store has no leader.
        if !matches!(command, Command::Restore(Row::TokenKeys(_))) {
            self.provide_key().await?;
        }
        self.send(command.with_maker().unwrap_or(command)).await
    }

    async fn send(&self, command: Command) -> Result<Changed, UserError> {
        let key = command.key();
        match self.store.execute(command).await? {
            Outcome::Done(rows) => {
                let [before, after] = rows.map(|row| json!(row.and_then(UserItem::without_secrets)));
                Ok(Changed { before, after })
            }
            Outcome::Exists => Err(UserError::Exists(key)),
            Outcome::Missing => Err(UserError::Missing(key)),
            Outcome::LastAdministrator => Err(UserError::LastAdministrator),
        }
    }

    /// Makes the first key for tokens, unless the store has one, or one of the settings signs.
    ///
    /// # Errors
    /// [`UserError::Store`], [`UserError::Random`].
    pub(super) async fn provide_key(&self) -> Result<(), UserError> {
        if !self.settings.signs_with_generated_key() || self.directory().rows.contains_key(&Key::TokenKeys) {
            return Ok(());
        }
        match self.send(Command::Add(Row::TokenKeys(vec![new_key()?]))).await {
            Err(UserError::Exists(_)) => Ok(()),
            sent => sent.map(drop),
        }
    }

    /// The time from which the life of a new token counts: the wall time, without a recent step ahead that no other member has
    /// made. Else the token would stay valid for weeks after a short jump.
    pub(super) fn issue_time(&self) -> Millis {
        let now = self.exec.now();
        self.exec
            .node()
            .registry()
            .clock()
            .cluster_time(now)
            .min(now.wall)
    }

    /// A user without roles who is created now.
    pub(super) fn new_user(&self, name: &str, hash: Option<Secret>) -> User {
        let now = self.exec.now().wall.0;
        User {
            name: name.into(),
            hash,
            created: now,
            not_before: now,
            ..User::default()
        }
    }

    /// Sets the password of a user. Revokes all tokens of the user, except the one with which `caller` asks.
    ///
    /// # Errors
    /// As [`Users::write`].
    pub async fn set_password(
        &self,
        name: &str,
        password: &str,
        caller: &Identity,
    ) -> Result<Changed, UserError> {
        let hash = self.hash(password).await?;
        let spared = match caller {
            Identity::User(own, Session::Own { id, .. }) if own == name => *id,
            _ => None,
        };
        let time = self.exec.now().wall.0;
        let edits = vec![Edit::Password(hash), Edit::RevokeTokens { time, spared }];
        self.write(Command::Edit(name.into(), edits)).await
    }

    /// Makes a new key for tokens of users. Tokens of the present key stay valid, and those of the key before end.
    ///
    /// # Errors
    /// As [`Users::write`].
    pub async fn rotate_key(&self) -> Result<(), UserError> {
        self.write(Command::RotateKey(new_key()?)).await.map(drop)
    }
}

/// The user who gets a new password. A backup only brings back what was there.
fn gets_password(command: &Command) -> Option<&str> {
    match command {
        Command::Add(Row::User(user)) if user.hash.is_some() => Some(user.name.as_str()),
        Command::Edit(name, edits) if edits.iter().any(|edit| matches!(edit, Edit::Password(_))) => {
            Some(name.as_str())
        }
        _ => None,
    }
}

/// A random key for tokens.
///
/// # Errors
/// [`UserError::Random`].
pub fn new_key() -> Result<Secret, UserError> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|_| UserError::Random)?;
    Ok(Secret(STANDARD.encode(bytes)))
}
