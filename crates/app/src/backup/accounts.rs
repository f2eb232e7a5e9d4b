//! Decides which times restored users and machine tokens get. These times say which tokens and connections stay valid.
//!
//! A cluster that is being rebuilt takes the saved times. Any other may lack a user because somebody has removed it, so there the
//! user is created anew, and its earlier tokens stay revoked.

use std::sync::Arc;

use rollcall_consensus::parts::users::{Machine, Row, User};
use rollcall_core::Millis;
use rollcall_domain::backup::account_report::AccountReport;
use rollcall_domain::backup::item::Known;
use rollcall_domain::users::item::UserItem;
use rollcall_domain::users::rules::UserError;

use crate::application::Application;
use crate::auth::directory::Directory;

/// The accounts of the cluster before some items are restored.
pub struct AccountRestore {
    present: Arc<Directory>,
    keeps_times: bool,
    /// False when the signing key is in the store, and so was lost with it.
    has_configured_keys: bool,
    now: Millis,
}

impl AccountRestore {
    /// Prepares the restore of `items`. `keeps_times` is from the check of the whole backup: an earlier request of the same restore
    /// may have added the first users.
    ///
    /// # Errors
    /// [`UserError::Store`] when the items have accounts, and the node cannot catch up with the leader.
    pub async fn begin(app: &Application, items: &[Known], keeps_times: bool) -> Result<Self, UserError> {
        let has_accounts = items.iter().any(|item| matches!(item, Known::Access(_)));
        if has_accounts {
            app.store().catch_up().await?;
        }
        let present = app.users().directory();
        let is_rebuilt = present.users().next().is_none() || app.configurations().check_imported().is_err();
        Ok(AccountRestore {
            present,
            keeps_times: keeps_times || (has_accounts && is_rebuilt),
            has_configured_keys: !app.users().settings.signs_with_generated_key(),
            now: app.executor().now().wall,
        })
    }

    /// The row to write. The store itself keeps the times of a present user.
    pub(super) fn row(&self, item: &UserItem) -> Row {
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
    pub fn report(&self, items: &[Known]) -> AccountReport {
        let mut report = AccountReport {
            keeps_times: self.keeps_times,
            ..AccountReport::default()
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

    fn report_user(&self, user: &User, item: &UserItem, report: &mut AccountReport) {
        let present = self.present.user(&user.name);
        let keeps_tokens = match present {
            Some(present) => user.hash.is_none() || user.hash == present.hash,
            None => self.keeps_times && self.has_configured_keys && item.row_with_saved_times().is_some(),
        };
        let gains_access =
            |present: &User| (present.is_locked && !user.is_locked) || !user.roles.is_subset(&present.roles);
        if !keeps_tokens || present.is_none_or(gains_access) {
            report.users.insert(user.name.clone());
        }
        // A login at LDAP or OIDC before the restore has created its user anew, which has ended the earlier tokens.
        let is_recreated = present.is_some_and(|present| match item.row_with_saved_times() {
            Some(Row::User(saved)) => present.created > saved.created,
            _ => self.keeps_times,
        });
        if (!keeps_tokens || is_recreated) && !user.is_locked {
            report.logged_out.insert(user.name.clone());
        }
    }
}
