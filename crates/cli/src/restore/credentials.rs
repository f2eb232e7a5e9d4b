//! Says which credentials a restore has brought back, and what the operator must do about them.

use std::collections::BTreeSet;

use rollcall_platform::printable::Printable;
use rollcall_transfer::backup::restore_report::RestoreReport;
use smol_str::SmolStr;

/// The line for a restore that has not written the credentials of its backup.
pub(super) const LEFT_ALONE: &str = "left alone: accounts, permissions, signing keys and sites, because the cluster has its own. \
    --merge --with-credentials restores them too, also those that were revoked since the backup\n";

/// The lines for a restore that has. `has_access`: the backup has accounts or permissions.
pub(super) fn report(accounts: &RestoreReport, has_access: bool) -> String {
    let mut report = line("brought back users", &accounts.users);
    report += &line("brought back machine tokens", &accounts.machine_tokens);
    if has_access {
        report += "repeat the removals, locks, revocations and password changes that came after the backup\n";
        report += "roles and permissions that were removed since then are back too\n";
    }
    report
        + &line(
            "restart the applications that log in with the password of",
            &accounts.logged_out,
        )
}

/// The line about versions of secrets that the cluster had destroyed.
pub(super) fn about_secrets(destroyed: &BTreeSet<SmolStr>, is_left_alone: bool) -> String {
    let label = match is_left_alone {
        true => {
            "left alone: destroyed secrets and the contents that name them, which --with-credentials restores too"
        }
        false => "brought back destroyed secrets",
    };
    line(label, destroyed)
}

fn line(label: &str, names: &BTreeSet<SmolStr>) -> String {
    if names.is_empty() {
        return String::new();
    }
    let names: Vec<&str> = names.iter().map(SmolStr::as_str).collect();
    format!("{label}: {}\n", Printable(names.join(", ")))
}
