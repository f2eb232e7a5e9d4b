//! Decides whether a restore may write accounts, signing keys and sites, and which times the accounts get. These times say which
//! tokens and connections stay valid.
//!
//! A cluster that is being rebuilt takes the saved times. Any other may lack an account because somebody has removed it. So it takes
//! credentials only on request, and then creates a user anew, whose earlier tokens stay revoked.

use std::sync::Arc;

use rollcall_api_types::ApiError;
use rollcall_consensus::parts::users::{Command, Key, Machine, Row, Secret, User};
use rollcall_core::Millis;
use rollcall_transfer::backup::item::Known;
use rollcall_transfer::backup::restore_report::RestoreReport;
use rollcall_users::item::UserItem;
use rollcall_users::jwt::TokenKey;
use rollcall_users::validation::UserError;

use crate::application::Application;
use crate::auth::directory::Directory;

/// Largest number of generated keys. A node tries each on a token that it does not know.
const MAX_KEYS: usize = 8;

/// The credentials of the cluster before some items are restored.
pub(super) struct CredentialRestore<'a> {
    app: &'a Application,
    present: Arc<Directory>,
    keeps_times: bool,
    /// As [`RestoreReport::shares_credentials`].
    shares_credentials: bool,
    /// True when the items have credentials, and may bring back revoked ones.
    pub(super) needs_consent: bool,
    /// False when the key that has signed the tokens of the saved users is lost.
    has_former_keys: bool,
    now: Millis,
}

impl<'a> CredentialRestore<'a> {
    /// Prepares the restore of `items`. `keeps_times` is from the check of the whole backup: an earlier request of the same restore
    /// may have added the first users.
    ///
    /// # Errors
    /// [`UserError::Store`] when the items have credentials, and the node cannot catch up with the leader.
    pub(super) async fn begin(
        app: &'a Application,
        items: &[Known],
        keeps_times: bool,
    ) -> Result<Self, UserError> {
        let is_credential =
            |item: &Known| matches!(item, Known::Access(_) | Known::TokenKeys(_) | Known::Site(_));
        let has_credentials = items.iter().any(is_credential);
        if has_credentials {
            app.store().catch_up().await?;
        }
        let (present, settings) = (app.users().directory(), &app.users().settings);
        let shares_credentials = items.iter().any(|item| is_shared(&present, item));
        let is_new = is_unused(&present) && app.site_rows().all().is_empty() && !shares_credentials;
        let is_rebuilt = is_new || app.configurations().copies.check_imported().is_err();
        Ok(CredentialRestore {
            app,
            present,
            keeps_times: keeps_times || (has_credentials && is_rebuilt),
            shares_credentials,
            needs_consent: has_credentials && !keeps_times && (shares_credentials || !is_rebuilt),
            has_former_keys: match items.iter().any(|item| matches!(item, Known::TokenKeys(_))) {
                true => settings.accepts_generated_keys(),
                false => !settings.signs_with_generated_key(),
            },
            now: app.executor().now().wall,
        })
    }

    /// Writes an account or a permission.
    pub(super) async fn write(&self, item: &UserItem) -> Result<(), UserError> {
        let command = match self.reinstated(item) {
            Some(user) => Command::Reinstate(user),
            None => Command::Restore(self.row(item)),
        };
        self.app.users().write(command).await.map(drop)
    }

    /// Adds saved keys behind those of the cluster, whose tokens stay valid.
    pub(super) async fn write_keys(&self, saved: Vec<Secret>) -> Result<(), UserError> {
        let mut keys = keys_of(&self.app.users().directory()).to_vec();
        for key in saved {
            if !keys.contains(&key) {
                keys.push(key);
            }
        }
        keys.truncate(MAX_KEYS);
        let command = Command::Restore(Row::TokenKeys(keys));
        self.app.users().write(command).await.map(drop)
    }

    /// The saved user, if the rebuilt cluster has made another of its name: by `admin_password`, or at a login with LDAP or OIDC.
    fn reinstated(&self, item: &UserItem) -> Option<User> {
        let Row::User(saved) = item.row_with_saved_times().filter(|_| self.keeps_times)? else {
            return None;
        };
        (self.present.user(&saved.name)?.created != saved.created).then_some(saved)
    }

    /// The row to write. The store itself keeps the times of a present user.
    fn row(&self, item: &UserItem) -> Row {
        let anew = item.clone().into_row(self.now);
        match (anew.clone(), self.present.rows.get(&anew.key())) {
            (Row::Machine(saved), Some(Row::Machine(present))) if saved.hash == present.hash => {
                Row::Machine(Machine {
                    created: present.created,
                    ..saved
                })
            }
            (_, None) if self.keeps_times => item.row_with_saved_times().unwrap_or(anew),
            _ => anew,
        }
    }

    /// What the items will do to the accounts.
    pub(super) fn report(&self, items: &[Known]) -> RestoreReport {
        let mut report = RestoreReport {
            keeps_times: self.keeps_times,
            shares_credentials: self.shares_credentials,
            ..RestoreReport::default()
        };
        for item in items {
            let Known::Access(item) = item else { continue };
            let row = self.row(item);
            match (self.present.rows.get(&row.key()), row) {
                (_, Row::User(user)) => self.report_user(&user, item, &mut report),
                (Some(Row::Machine(present)), Row::Machine(saved)) if saved.hash == present.hash => {}
                (_, Row::Machine(saved)) => report.machine_tokens.extend([saved.name]),
                _ => {}
            }
        }
        report
    }

    fn report_user(&self, user: &User, item: &UserItem, report: &mut RestoreReport) {
        let present = self.present.user(&user.name);
        let present = present.filter(|_| self.reinstated(item).is_none());
        let keeps_tokens = match present {
            Some(present) => user.hash.is_none() || user.hash == present.hash,
            None => self.keeps_times && self.has_former_keys && item.row_with_saved_times().is_some(),
        };
        let gains_access =
            |present: &User| (present.is_locked && !user.is_locked) || !user.roles.is_subset(&present.roles);
        if !keeps_tokens || present.is_none_or(gains_access) {
            report.users.insert(user.name.clone());
        }
        // A user who was removed and added again has lost the earlier tokens.
        let is_recreated = present.is_some_and(|present| match item.row_with_saved_times() {
            Some(Row::User(saved)) => present.created > saved.created,
            _ => self.keeps_times,
        });
        if (!keeps_tokens || is_recreated) && !user.is_locked {
            report.logged_out.insert(user.name.clone());
        }
    }
}

/// Checks the line of the signing keys.
pub(super) fn check_keys(keys: &[Secret]) -> Result<(), ApiError> {
    if !(1..=MAX_KEYS).contains(&keys.len()) {
        let rule = format!("want 1 to {MAX_KEYS} keys, not {}", keys.len());
        return Err(ApiError::invalid("tokenKeys", rule));
    }
    let read = keys.iter().try_for_each(|key| TokenKey::read(&key.0).map(drop));
    read.map_err(|_| ApiError::invalid("tokenKeys", "want Base64 of at least 32 random bytes"))
}

fn keys_of(directory: &Directory) -> &[Secret] {
    match directory.rows.get(&Key::TokenKeys) {
        Some(Row::TokenKeys(keys)) => keys,
        _ => &[],
    }
}

/// True when the cluster has no account but its first administrator. Rows without any user show that accounts were removed.
fn is_unused(present: &Directory) -> bool {
    let mut accounts = present
        .rows
        .values()
        .filter(|row| !matches!(row, Row::Version(_) | Row::TokenKeys(_)));
    match (accounts.next(), accounts.next()) {
        (None, _) => present.rows.is_empty(),
        (Some(Row::User(user)), None) => user.can_administer(),
        _ => false,
    }
}

/// True for an account or a key that the cluster has too. Hashes are salted, so only the same account has the same one.
fn is_shared(present: &Directory, item: &Known) -> bool {
    let item = match item {
        Known::TokenKeys(saved) => return saved.iter().any(|key| keys_of(present).contains(key)),
        Known::Access(item) => item,
        _ => return false,
    };
    let saved = item.row_with_saved_times();
    let saved = saved.unwrap_or_else(|| item.clone().into_row(Millis(0)));
    match (present.rows.get(&saved.key()), saved) {
        (Some(Row::User(present)), Row::User(saved)) => {
            present.created == saved.created || (saved.hash.is_some() && present.hash == saved.hash)
        }
        (Some(Row::Machine(present)), Row::Machine(saved)) => present.hash == saved.hash,
        _ => false,
    }
}
