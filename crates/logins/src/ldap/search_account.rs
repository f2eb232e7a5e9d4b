//! Binds as the account for searches. Each login does so, and with a wrong password a few of them would lock that account.

use std::time::Duration;

use rollcall_settings::providers::LdapSettings;
use tokio::time::Instant;

use super::connection::Connection;
use super::refused_passwords::{PasswordVerdict, UNSURE_HOLD};
use crate::outcome::{ProviderError, unavailable};

/// Time after a success in which binds do not wait for each other.
const TRUSTED_FOR: Duration = Duration::from_secs(1);
/// Number of refusals after which a server does not get the password.
const MAX_REFUSALS: u32 = 2;
const REFUSED: &str = "ldap_bind_dn and ldap_bind_password are refused";

/// Who wants to bind.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Login,
    /// `rollcall login check`, which also sends a password that is held back.
    Check,
}

/// What the servers have said about the account. Both lists are in the order of `ldap_urls`.
pub(super) struct SearchAccount {
    /// When each server has last accepted it. Locked during a bind that may fail.
    accepted: Vec<tokio::sync::Mutex<Option<Instant>>>,
    /// How often each server has refused it since, and when last.
    refused: parking_lot::Mutex<Vec<Option<(u32, Instant)>>>,
}

impl SearchAccount {
    pub(super) fn new(n_servers: usize) -> Self {
        SearchAccount {
            accepted: (0..n_servers).map(|_| Default::default()).collect(),
            refused: vec![None; n_servers].into(),
        }
    }

    /// Binds at the server with this number, unless searches are anonymous.
    pub(super) async fn bind(
        &self,
        connection: &mut Connection,
        settings: &LdapSettings,
        server: usize,
        purpose: Purpose,
    ) -> Result<(), ProviderError> {
        let Some((dn, password)) = &settings.bind else {
            return Ok(());
        };
        let turn = Some(self.accepted[server].lock().await)
            .filter(|accepted| accepted.is_none_or(|time| time.elapsed() > TRUSTED_FOR));
        let is_held = |(count, time): (u32, Instant)| count >= MAX_REFUSALS && time.elapsed() < UNSURE_HOLD;
        if purpose == Purpose::Login && self.refused.lock()[server].is_some_and(is_held) {
            return Err(unavailable(format_args!(
                "{REFUSED}, and are not sent again for an hour or until `rollcall login check` passes at this node"
            )));
        }
        let result = connection.bind(dn, &password.0).await?;
        let mut refused = self.refused.lock();
        if result.rc == 0 {
            refused[server] = None;
            if let Some(mut accepted) = turn {
                *accepted = Some(Instant::now());
            }
            return Ok(());
        }
        match PasswordVerdict::of(&result) {
            // The controllers of a domain agree on passwords, and add up their failures.
            PasswordVerdict::Wrong => refused.fill(Some((MAX_REFUSALS, Instant::now()))),
            PasswordVerdict::MaybeWrong => {
                let count = refused[server].map_or(1, |(count, _)| count.saturating_add(1));
                refused[server] = Some((count, Instant::now()));
            }
            PasswordVerdict::Unknown => {}
        }
        Err(unavailable(format_args!("{REFUSED}: {result}")))
    }
}
