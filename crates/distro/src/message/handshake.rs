//! The handshake of a link: who dials, whether the two members fit together, and where the link goes on.

use bincode::{Decode, Encode};
use rollcall_core::Millis;

use crate::codec::is_old_release;

/// Largest difference between the wall clocks of two members.
const MAX_CLOCK_DIFFERENCE: Millis = Millis::secs(60);

/// What a member says of itself when it dials another.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct LinkHello {
    /// Name of the cluster. Both members must name the same.
    pub cluster: String,
    /// Name of the rule of ownership. Both members must use the same.
    pub mapper: String,
    /// Lowest and highest format version that the dialer speaks.
    pub formats: (u8, u8),
    /// The dialer's advertised address.
    pub member: String,
    /// The dialer's epoch.
    pub epoch: u64,
    /// Random number of the dialer's process. The same epoch with another number is another process.
    pub boot: u64,
}

impl LinkHello {
    /// Compares the hello of another member with the one that this member would send. Does not ask who is a member.
    ///
    /// # Errors
    /// [`LinkRefusal`] with both values when cluster, rule of ownership or format versions do not fit.
    pub fn check(&self, theirs: &LinkHello) -> Result<(), LinkRefusal> {
        check_names((&self.cluster, &self.mapper), (&theirs.cluster, &theirs.mapper))?;
        if is_old_release(theirs.formats) || self.formats.1 < theirs.formats.0 {
            return Err(LinkRefusal::Format {
                theirs: theirs.formats,
                ours: self.formats,
            });
        }
        Ok(())
    }
}

/// Compares the names of cluster and rule of ownership, which stand in hellos and in probes.
///
/// # Errors
/// [`LinkRefusal`] with both values.
pub(crate) fn check_names(ours: (&str, &str), theirs: (&str, &str)) -> Result<(), LinkRefusal> {
    if ours.0 != theirs.0 {
        return Err(LinkRefusal::Cluster {
            theirs: theirs.0.to_owned(),
            ours: ours.0.to_owned(),
        });
    }
    if ours.1 != theirs.1 {
        return Err(LinkRefusal::Mapper {
            theirs: theirs.1.to_owned(),
            ours: ours.1.to_owned(),
        });
    }
    Ok(())
}

/// Compares the wall clocks of two members. All members follow the fastest clock, so one wrong clock would be a wrong
/// clock for all.
///
/// # Errors
/// [`LinkRefusal::Clock`] when they differ by more than [`MAX_CLOCK_DIFFERENCE`].
pub fn check_clocks(theirs: Millis, ours: Millis) -> Result<(), LinkRefusal> {
    match theirs.0.abs_diff(ours.0) <= MAX_CLOCK_DIFFERENCE.0 {
        true => Ok(()),
        false => Err(LinkRefusal::Clock {
            theirs: theirs.0,
            ours: ours.0,
        }),
    }
}

/// The acceptor's challenge: the second message of the handshake.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Challenge {
    /// Random bytes of the acceptor.
    pub nonce: [u8; 32],
    /// The acceptor's advertised address. Both proofs cover it, so the dialer knows whom it has reached.
    pub member: String,
}

/// The dialer's proof: the third message of the handshake.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Proof {
    /// Random bytes of the dialer.
    pub nonce: [u8; 32],
    /// Wall time of the dialer's clock, in milliseconds.
    pub time: u64,
    /// HMAC over both random numbers, the time, the acceptor's address and the hello.
    pub mac: [u8; 32],
}

/// The acceptor's decision with its own proof: the last message of the handshake.
#[derive(Clone, PartialEq, Encode, Decode)]
pub struct Verdict {
    /// An encoded `Result<Welcome, LinkRefusal>`.
    pub body: Vec<u8>,
    /// HMAC over all that the dialer's proof covers and the body.
    pub mac: [u8; 32],
}

/// What a probe or a forward proves in its head, before the receiver reads the body.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Seal {
    /// The member that sends the request.
    pub from: u64,
    /// The member that the request is for.
    pub to: u64,
    /// Of a probe: the wall time of the sender's clock, in milliseconds. Of a forward: its number in the session.
    pub number: u64,
    /// SHA-256 of the body.
    pub digest: [u8; 32],
    /// HMAC over the kind of the request and all fields above.
    pub mac: [u8; 32],
}

/// The answer to a probe, with a proof of the cluster secret.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Sealed {
    /// HMAC over the seal of the question and the body.
    pub mac: [u8; 32],
    /// An encoded message.
    pub body: Vec<u8>,
}

/// The acceptor's answer to a hello that fits.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Welcome {
    /// Where the dialer's log shall start.
    pub resume: Resume,
    /// The acceptor's epoch.
    pub epoch: u64,
    /// Random number of the acceptor's process.
    pub boot: u64,
}

/// Where a link starts.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub enum Resume {
    /// The acceptor has nothing of this epoch: send a snapshot, then the log.
    Fresh,
    /// The acceptor has applied the log up to this sequence number, which is included.
    At {
        /// Last applied sequence number.
        seq: u64,
    },
    /// A snapshot broke off. The acceptor has the log up to `seq` and all buckets before `bucket`.
    Loading {
        /// Last applied sequence number.
        seq: u64,
        /// First bucket that is missing.
        bucket: u16,
    },
}

/// Why a hello or a probe is refused.
#[derive(Clone, Debug, PartialEq, Encode, Decode, thiserror::Error)]
pub enum LinkRefusal {
    /// The two members belong to different clusters.
    #[error("the dialer belongs to cluster {theirs:?}, this member to {ours:?}")]
    Cluster {
        /// Name that the dialer gave.
        theirs: String,
        /// Name of this cluster.
        ours: String,
    },
    /// The two members use different rules of ownership.
    #[error("the dialer maps services by {theirs:?}, this member by {ours:?}")]
    Mapper {
        /// Rule that the dialer gave.
        theirs: String,
        /// Rule that is used here.
        ours: String,
    },
    /// The two members have no format version in common.
    #[error("the dialer speaks format versions {theirs:?}, this member {ours:?}")]
    Format {
        /// Lowest and highest version of the dialer.
        theirs: (u8, u8),
        /// Lowest and highest version that is spoken here.
        ours: (u8, u8),
    },
    /// The dialer's address is not in this member's list.
    #[error("{member} is not in the member list")]
    NotAMember {
        /// Address that the dialer gave.
        member: String,
    },
    /// The dialer did not prove that it knows the secret of the cluster.
    #[error("the proof of the cluster secret is wrong")]
    Secret,
    /// An earlier process of the dialer has used the epoch.
    #[error("epoch is used up, take at least {at_least}")]
    EpochUsed {
        /// Lowest epoch that is free.
        at_least: u64,
    },
    /// The clocks of the two members differ by more than [`MAX_CLOCK_DIFFERENCE`], or the message is that old.
    #[error(
        "the clock of the sender is {} s {} the clock of this member, and the limit is {} s",
        .theirs.abs_diff(*.ours).saturating_add(500) / 1000, // Rounded, so that the log has the same text once.
        if .theirs > .ours { "ahead of" } else { "behind" },
        MAX_CLOCK_DIFFERENCE.0 / 1000
    )]
    Clock {
        /// Wall time of the sender, in milliseconds.
        theirs: u64,
        /// Wall time of this member, in milliseconds.
        ours: u64,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hello(cluster: &str) -> LinkHello {
        LinkHello {
            cluster: cluster.into(),
            mapper: "modulo".into(),
            formats: (8, 8),
            member: "127.0.0.1:8848".into(),
            epoch: 7,
            boot: 9,
        }
    }

    #[test]
    fn a_clock_that_is_more_than_a_minute_wrong_is_refused_with_the_difference() {
        let now = 1_800_000_000_000;
        for theirs in [now - 60_000, now, now + 60_000] {
            assert_eq!(check_clocks(Millis(theirs), Millis(now)), Ok(()));
        }
        let told = |theirs| check_clocks(Millis(theirs), Millis(now)).map_err(|refusal| refusal.to_string());
        assert_eq!(
            told(now + 90_000),
            Err(
                "the clock of the sender is 90 s ahead of the clock of this member, and the limit is 60 s"
                    .into()
            )
        );
        assert_eq!(
            told(now - 60_001),
            Err(
                "the clock of the sender is 60 s behind the clock of this member, and the limit is 60 s"
                    .into()
            )
        );
    }

    #[test]
    fn another_cluster_mapper_or_format_is_refused_with_both_values() {
        let ours = hello("a");
        assert_eq!(ours.check(&hello("a")), Ok(()));
        let refusal = LinkRefusal::Cluster {
            theirs: "b".into(),
            ours: "a".into(),
        };
        assert_eq!(ours.check(&hello("b")), Err(refusal));
        let mapper = LinkHello {
            mapper: "rendezvous".into(),
            ..hello("a")
        };
        let refusal = LinkRefusal::Mapper {
            theirs: "rendezvous".into(),
            ours: "modulo".into(),
        };
        assert_eq!(ours.check(&mapper), Err(refusal));
        let newer = LinkHello {
            formats: (9, 10),
            ..hello("a")
        };
        let refusal = LinkRefusal::Format {
            theirs: (9, 10),
            ours: (8, 8),
        };
        assert_eq!(ours.check(&newer), Err(refusal));
        let wider = LinkHello {
            formats: (8, 10),
            ..hello("a")
        };
        assert_eq!(ours.check(&wider), Ok(()));
    }
}
