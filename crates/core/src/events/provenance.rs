//! Why, when, where and by whom something was written.

use std::net::IpAddr;
use std::sync::Arc;

use smol_str::{SmolStr, format_smolstr};

use crate::clock::{self, Millis};
use crate::member_id::MemberId;
use crate::model::host::without_brackets;
use crate::model::instance::RowKey;
use crate::model::service_key::DEFAULT_CLUSTER;

/// Why something has changed. The numbers stand in messages between members and in files, and never change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Cause {
    /// A member of an earlier release has not said why.
    Unknown = 0,
    /// A client has registered the instance, or a member has come up.
    Registered = 1,
    /// A client has deregistered the instance.
    Deregistered = 2,
    /// The connection that published the instance was closed.
    ConnectionClosed = 3,
    /// The connection that published the instance did not respond, and its member has closed it.
    ConnectionSilent = 4,
    /// The heartbeats of the instance have stopped.
    BeatsStopped = 5,
    /// The heartbeats of the instance have come back.
    BeatsResumed = 6,
    /// A member has died or is out of reach, and the client has not registered at another one.
    NodeLost = 7,
    /// A health check of a persistent instance has had another result.
    Probe = 8,
    /// An operator has asked for the change.
    Operator = 9,
    /// Members have found a difference between their rows.
    Repair = 10,
    /// The time of an override is over.
    Expired = 11,
    /// The member has ended the connection that published the instance, to protect itself.
    CutOff = 12,
    /// The client has registered another instance in its place. The reason of the author has that address.
    Replaced = 13,
    /// A user of the connection was locked. The reason of the author names the account.
    AccountLocked = 14,
    /// A user or a machine token of the connection was removed. The reason of the author names the account.
    AccountRemoved = 15,
    /// The member has asked the client to move, and the client has closed its connection and not registered again.
    MoveFailed = 16,
    /// Nacos has listed, changed or dropped the instance, and the bridge has followed.
    Mirrored = 17,
    /// The bridge has ended while the instance was still registered at Nacos.
    BridgeEnded = 18,
    /// A machine token of the connection has expired. The reason of the author names it.
    TokenExpired = 19,
}

impl Cause {
    /// The cause with this number. Causes of later releases are [`Cause::Unknown`].
    pub fn from_code(code: u8) -> Cause {
        match code {
            1 => Cause::Registered,
            2 => Cause::Deregistered,
            3 => Cause::ConnectionClosed,
            4 => Cause::ConnectionSilent,
            5 => Cause::BeatsStopped,
            6 => Cause::BeatsResumed,
            7 => Cause::NodeLost,
            8 => Cause::Probe,
            9 => Cause::Operator,
            10 => Cause::Repair,
            11 => Cause::Expired,
            12 => Cause::CutOff,
            13 => Cause::Replaced,
            14 => Cause::AccountLocked,
            15 => Cause::AccountRemoved,
            16 => Cause::MoveFailed,
            17 => Cause::Mirrored,
            18 => Cause::BridgeEnded,
            19 => Cause::TokenExpired,
            _ => Cause::Unknown,
        }
    }

    /// True when a request causes the change, so that it has an author.
    pub fn has_author(self) -> bool {
        matches!(
            self,
            Cause::Registered
                | Cause::Deregistered
                | Cause::Operator
                | Cause::Replaced
                | Cause::AccountLocked
                | Cause::AccountRemoved
                | Cause::TokenExpired
        )
    }
}

/// The sender of the request that has caused a change.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Author {
    /// The user or the token, if the sender has logged in.
    pub user: Option<SmolStr>,
    /// Address of the sender.
    pub ip: Option<IpAddr>,
    /// What the author has said about the change.
    pub reason: Option<SmolStr>,
}

impl Author {
    /// The author `by` of a registration at `successor`, for the event of the row that it replaces.
    pub fn of_replacement(by: Option<&Author>, successor: &RowKey) -> Arc<Author> {
        let (ip, port) = (without_brackets(&successor.ip), successor.port);
        let (open, close) = if ip.contains(':') { ("[", "]") } else { ("", "") };
        let reason = match successor.cluster.as_str() {
            DEFAULT_CLUSTER => format_smolstr!("{open}{ip}{close}:{port}"),
            cluster => format_smolstr!("{open}{ip}{close}:{port} ({cluster})"),
        };
        Arc::new(Author {
            reason: Some(reason),
            ..by.cloned().unwrap_or_default()
        })
    }

    /// Size in a message, in bytes.
    pub fn size(&self) -> usize {
        let texts = self.user.iter().chain(&self.reason);
        32 + texts.map(|text| text.len()).sum::<usize>()
    }
}

/// Why, when, where and by whom something was written.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Provenance {
    /// Why.
    pub cause: Cause,
    /// Time of the write, from [`HybridClock::event_time`](crate::clock::HybridClock::event_time); 0 when it is not known.
    pub time: u64,
    /// The member at which it happened; the default id when it is not known.
    pub member: MemberId,
    /// The author, if a request has caused the write.
    pub by: Option<Arc<Author>>,
}

impl Provenance {
    /// A write of which only the cause and the member are known.
    pub fn at(member: MemberId, cause: Cause) -> Self {
        Provenance {
            cause,
            time: 0,
            member,
            by: None,
        }
    }

    /// Size in a message, in bytes.
    pub fn size(&self) -> usize {
        12 + self.by.as_deref().map_or(0, Author::size)
    }
}

/// Time and cause of the last change of the state of a row. Every row has one, so both share eight bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Since(u64);

impl Since {
    /// A change at this time of an event.
    pub(crate) fn new(time: u64, cause: Cause) -> Self {
        Since(time & !0xff | cause as u64)
    }

    /// Wall time and cause. `None` for a row that this member has loaded at its start, and that has not changed since.
    pub fn get(self) -> Option<(Millis, Cause)> {
        (self.0 != 0).then(|| (clock::millis(self.0), Cause::from_code(self.0 as u8)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_cause_keeps_its_number_and_later_ones_are_unknown() {
        for code in 0..=19 {
            assert_eq!(Cause::from_code(code) as u8, code);
        }
        assert_eq!(Cause::from_code(20), Cause::Unknown);
    }

    #[test]
    fn time_and_cause_share_one_number() {
        let since = Since::new(1_700_000_000_123 << 16 | 0xffff, Cause::Probe);
        assert_eq!(since.get(), Some((Millis(1_700_000_000_123), Cause::Probe)));
        assert_eq!(Since::default().get(), None);
    }
}
