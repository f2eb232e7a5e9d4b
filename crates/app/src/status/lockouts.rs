//! The problems and notes about applications that keep being refused for their credentials or permissions.
//!
//! An application calls several members. So each reports its clients, and the asked member counts them.

use std::collections::{BTreeMap, BTreeSet};

use rollcall_api_types::Time;
use rollcall_api_types::naming::{Problem, ProblemKind};
use rollcall_core::Now;
use rollcall_node::Node;
use rollcall_node::refused_clients::LastingRefusal;
use rollcall_node::rights::Denial;
use serde::{Deserialize, Serialize};
use smol_str::{SmolStr, format_smolstr};

/// Largest number of addresses in a message.
const ADDRESSES_NAMED: usize = 10;

/// A client that a member keeps refusing.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Lockout {
    kind: ProblemKind,
    /// The account, or else what is wrong with the credentials.
    cause: SmolStr,
    address: SmolStr,
    client_ip: SmolStr,
    sdk: SmolStr,
    since: Time,
}

impl Lockout {
    fn new(LastingRefusal { client, age }: LastingRefusal, now: Now) -> Self {
        let kind = match client.denial {
            Denial::Revoked if client.account.is_some() => ProblemKind::TokensRevoked,
            Denial::Forged => ProblemKind::TokenKeyUnknown,
            Denial::NoRight => ProblemKind::PermissionsMissing,
            _ => ProblemKind::CredentialsRefused,
        };
        let cause = match (client.denial, client.account) {
            (Denial::NoAccount, Some(account)) => format_smolstr!("locked {account}"),
            (Denial::NoAccount, None) => "removed account".into(),
            (_, Some(account)) => account,
            (denial, None) => denial.name().into(),
        };
        Lockout {
            kind,
            cause,
            address: client.address,
            client_ip: client.client_ip,
            sdk: client.sdk,
            since: Time(now.wall.since(age).0),
        }
    }
}

/// The clients that this node keeps refusing.
pub(crate) fn of_node(node: &Node, now: Now) -> Vec<Lockout> {
    let lasting = node.refused_clients.lasting(now).into_iter();
    lasting.map(|refusal| Lockout::new(refusal, now)).collect()
}

/// One problem or note for each cause in the reports of all members.
pub(crate) fn problems<'a>(reported: impl Iterator<Item = &'a Lockout>) -> Vec<Problem> {
    let mut by_cause = BTreeMap::<_, Vec<&Lockout>>::new();
    // A kind of a later release may be only a note.
    for lockout in reported.filter(|lockout| lockout.kind != ProblemKind::Other) {
        by_cause
            .entry((lockout.kind, &lockout.cause))
            .or_default()
            .push(lockout);
    }
    by_cause
        .into_iter()
        .map(|((kind, cause), clients)| summary(kind, cause, &clients))
        .collect()
}

fn summary(kind: ProblemKind, cause: &str, clients: &[&Lockout]) -> Problem {
    let mut by_address = BTreeMap::<&str, BTreeSet<_>>::new();
    for client in clients {
        let applications = by_address.entry(client.address.as_str()).or_default();
        // Some SDKs name themselves only in calls about services. Their other calls are no second application.
        if !client.sdk.is_empty() {
            applications.insert((&client.client_ip, &client.sdk));
        }
    }
    let named: Vec<&str> = by_address.keys().copied().take(ADDRESSES_NAMED).collect();
    let rest = match by_address.len() - named.len() {
        0 => String::new(),
        n_more => format!(" and {n_more} more"),
    };
    Problem {
        message: Some(format!("{cause} at {}{rest}", named.join(", "))),
        count: Some(
            by_address
                .values()
                .map(|applications| applications.len().max(1))
                .sum(),
        ),
        since: clients.iter().map(|client| client.since).min(),
        ..Problem::new(kind)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lockout(host: u8, sdk: &str) -> Lockout {
        Lockout {
            kind: ProblemKind::TokensRevoked,
            cause: "user app".into(),
            address: format_smolstr!("10.0.0.{host}"),
            client_ip: SmolStr::default(),
            sdk: sdk.into(),
            since: Time(host.into()),
        }
    }

    #[test]
    fn an_application_counts_once_at_all_members_and_in_all_its_calls() {
        let reported = [
            lockout(2, "Java"),
            lockout(2, "Java"),
            lockout(2, ""),
            lockout(2, "Go"),
            lockout(1, ""),
        ];
        let expected = Problem {
            message: Some("user app at 10.0.0.1, 10.0.0.2".into()),
            count: Some(3),
            since: Some(Time(1)),
            ..Problem::new(ProblemKind::TokensRevoked)
        };
        assert_eq!(problems(reported.iter()), [expected]);
    }

    #[test]
    fn a_message_names_ten_addresses_and_counts_the_rest() {
        let reported: Vec<_> = (100..200).map(|host| lockout(host, "Go")).collect();
        let problem = problems(reported.iter()).remove(0);
        assert_eq!(problem.count, Some(100));
        assert!(problem.message.unwrap().ends_with("10.0.0.109 and 90 more"));
    }
}
