//! Warns before a machine token expires that is in use.
//!
//! A connection may show its token once, and a job once a month. So each token counts that this process has ever accepted.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::RwLock;
use rollcall_api_types::Time;
use rollcall_api_types::naming::{Problem, ProblemKind};
use rollcall_core::{Millis, Now};
use rollcall_node::rights::{Accounts, Identity, Rights};
use rollcall_runtime::executor::Executor;

/// Time before the end of a token from which on it is a note.
const WARNING: Millis = Millis::secs(14 * 86_400);

/// The tokens in use that have an end, each with that wall time.
#[derive(Default)]
pub(crate) struct ExpiringTokens(RwLock<BTreeMap<Identity, Millis>>);

impl ExpiringTokens {
    /// Begins without a token, and adds the metric. That has no names, because it needs no login.
    pub(super) fn start(exec: &Executor) -> Arc<Self> {
        let tokens = Arc::new(Self::default());
        let measured = tokens.clone();
        let node = exec.node().clone();
        exec.sources().add(move |now, out| {
            let earliest = measured.valid(node.rights(), now).into_values().min();
            let seconds = earliest.map_or(u32::MAX.into(), |end| end.0 / 1_000);
            out.gauge(
                "rollcall_token_expiry_timestamp_seconds",
                "Earliest end of a valid machine token that was used at this node, in seconds since 1970. \
                 In the year 2106 without one",
                usize::try_from(seconds).unwrap_or(usize::MAX),
            );
        });
        tokens
    }

    pub(super) fn note_use(&self, caller: &Identity, accounts: &Accounts) {
        // A restore may change the end of a token.
        let is_known = |end: Millis| self.0.read().get(caller) == Some(&end);
        if let Identity::Machine(name, _) = caller
            && let Some(end) = accounts.machines.get(name).and_then(|account| account.expires)
            && !is_known(end)
        {
            self.0.write().insert(caller.clone(), end);
        }
    }

    /// Forgets the tokens that have expired or are removed, and returns the others.
    fn valid(&self, rights: &Rights, now: Now) -> BTreeMap<Identity, Millis> {
        let mut all = self.0.write();
        all.retain(|token, _| rights.scope_with_login(token, now).is_ok());
        all.clone()
    }

    /// A note for each token that ends soon.
    pub(crate) fn notes(&self, exec: &Executor) -> Vec<Problem> {
        let now = exec.now();
        let all = self.valid(exec.node().rights(), now).into_iter();
        all.filter(|(_, end)| *end < now.wall + WARNING)
            .map(|(token, end)| Problem {
                message: Some(token.to_string()),
                until: Some(Time(end.0)),
                ..Problem::new(ProblemKind::TokenExpires)
            })
            .collect()
    }
}
