//! Counts and logs the failures of LDAP and OIDC. Callers learn only that their login cannot be checked.

use std::time::Duration;

use parking_lot::Mutex;
use rollcall_core::{Count, Metrics};
use rollcall_logins::ProviderError;
use rollcall_node::rights::Denial;
use tokio::time::Instant;
use tracing::warn;

/// Least time between two lines in the log.
const QUIET: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(super) struct ProviderHealth {
    pub(super) ldap_checks: Count,
    unavailable: Count,
    logged: Mutex<Option<Instant>>,
}

impl ProviderHealth {
    /// Notes why a login cannot be checked.
    pub(super) fn failed(&self, reason: &str) -> Denial {
        self.unavailable.add();
        let mut logged = self.logged.lock();
        if logged.is_none_or(|time| time.elapsed() > QUIET) {
            *logged = Some(Instant::now());
            warn!(
                reason,
                "a login cannot be checked; `rollcall login check` tries each step"
            );
        }
        Denial::Unavailable
    }

    /// What the holder of a token is told.
    pub(super) fn denial(&self, error: &ProviderError) -> Denial {
        match error {
            ProviderError::Refused(_) => Denial::Invalid,
            ProviderError::Expired => Denial::Expired,
            ProviderError::Unavailable(reason) => self.failed(reason),
        }
    }

    pub(super) fn metrics(&self, out: &mut Metrics) {
        out.counter(
            "rollcall_ldap_checks",
            "Passwords about which the directory was asked",
            &self.ldap_checks,
        );
        out.counter(
            "rollcall_logins_unavailable",
            "Logins by LDAP or OIDC that could not be checked",
            &self.unavailable,
        );
    }
}
