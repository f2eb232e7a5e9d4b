//! Says which accounts a restore has brought back, and what the operator must do about them.

use std::collections::BTreeSet;

use rollcall_domain::backup::account_report::AccountReport;
use rollcall_platform::printable::Printable;
use smol_str::SmolStr;

/// The lines for the report of a restore. `has_access`: the backup has accounts or permissions.
pub(super) fn report(accounts: &AccountReport, has_access: bool) -> String {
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

fn line(label: &str, names: &BTreeSet<SmolStr>) -> String {
    if names.is_empty() {
        return String::new();
    }
    let names: Vec<&str> = names.iter().map(SmolStr::as_str).collect();
    format!("{label}: {}\n", Printable(names.join(", ")))
}
