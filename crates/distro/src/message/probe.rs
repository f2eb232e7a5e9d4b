//! Probes: the question whether a member lives, and the answer. Both say what the sender knows of itself and of others.
//!
//! The size of a probe does not grow with the cluster. It carries the hash of the member list, the list itself only for
//! a receiver that does not know it, and a bounded number of [`News`].

use bincode::{Decode, Encode};
use xxhash_rust::xxh3::Xxh3;

use crate::codec::is_old_release;

/// A question or an answer.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Probe {
    /// Format version of this message. An answer has the version of its question.
    pub format: u8,
    /// Lowest and highest format version that the sender speaks.
    pub formats: (u8, u8),
    /// Name of the cluster.
    pub cluster: String,
    /// Name of the rule of ownership.
    pub mapper: String,
    /// Advertised address of the sender.
    pub member: String,
    /// What the sender says of itself.
    pub state: State,
    /// Wall time that the sender's clock shows, in milliseconds. Members follow the fastest clock.
    pub time: u64,
    /// Hash of the receiver's member list that the sender knows; 0 for none.
    pub knows: u64,
    /// The sender's member list, sorted, for a receiver that does not know it.
    pub members: Option<Vec<String>>,
    /// Members that the sender cannot reach: the receiver shall probe them.
    pub ask: Vec<u64>,
    /// What came of the members that the receiver has asked for.
    pub found: Vec<Found>,
    /// What the sender has heard of others. News of the sender itself means that it is well again, and `impaired` only until its
    /// hold-down ends.
    pub news: Vec<News>,
}

impl Probe {
    /// True when the sender is older than the previous release, and so is refused.
    pub fn is_of_old_release(&self) -> bool {
        is_old_release(self.formats)
    }
}

/// What a member says of itself; others pass it on.
#[derive(Clone, Copy, Debug, PartialEq, Encode, Decode)]
pub struct State {
    /// Its epoch.
    pub epoch: u64,
    /// Random number of its process.
    pub boot: u64,
    /// How often this process has denied that it is dead. A suspicion of a lower incarnation is out of date.
    pub incarnation: u32,
    /// It serves reads and owns services.
    pub ready: bool,
    /// It is about to stop and no longer owns anything.
    pub leaving: bool,
    /// It works, but something that its writes need does not: others shall own its services while they can.
    pub impaired: bool,
    /// Rows that it holds, whoever published them.
    pub rows: u64,
    /// Connections of clients that it holds.
    pub connections: u32,
    /// Those of them that may be asked to move to another member.
    pub sdk_connections: u32,
    /// Share of its memory limit that it uses, in percent. Above some share no member accepts more data.
    pub memory: u8,
    /// How often this process has told its state before. Messages may arrive in another order.
    pub count: u64,
    /// Hash of its member list.
    pub list: u64,
}

impl State {
    /// True when the two differ in what other members act upon, and not only in numbers for people.
    pub(crate) fn differs(&self, other: &State) -> bool {
        let acted_upon = |s: &State| (s.boot, s.incarnation, s.ready, s.leaving, s.impaired, s.list);
        acted_upon(self) != acted_upon(other)
    }

    /// True when the two differ in the numbers for people.
    pub(crate) fn counts_differ(&self, other: &State) -> bool {
        let counts = |s: &State| (s.rows, s.connections, s.sdk_connections, s.memory);
        counts(self) != counts(other)
    }
}

/// What came of a member that was probed for another one. A member that gave no answer is not told of.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Found {
    /// The member.
    pub member: u64,
    /// What it answered; `None`: its address refused the connection.
    pub state: Option<State>,
}

/// What a member thinks of another one.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct News {
    /// The other member.
    pub member: u64,
    /// Whether it lives.
    pub liveness: Liveness,
    /// What it said of itself last.
    pub state: State,
}

/// Whether a member lives, as another one sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Liveness {
    /// It lives.
    Alive,
    /// It may be dead: neither the sender nor those that it asked got an answer.
    Suspect,
    /// Its address refuses connections.
    Gone,
    /// It has not answered for too long.
    Unreachable,
}

/// The hash of a sorted member list; never 0.
pub(crate) fn hash_of<T: AsRef<str>>(list: &[T]) -> u64 {
    let mut hash = Xxh3::new();
    for address in list {
        hash.update(address.as_ref().as_bytes());
        hash.update(&[0]);
    }
    hash.digest().max(1)
}
