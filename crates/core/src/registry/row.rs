//! One row of a service: its publications, and the instance that readers see.

use std::sync::Arc;

use smallvec::SmallVec;

use crate::clock::{Millis, Stamp};
use crate::events::Since;
use crate::model::instance::Instance;
use crate::registry::client_id::ClientId;
use crate::registry::overrides::Override;

/// Publisher of a row.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Publisher {
    /// A connection. The row is removed when the connection ends.
    Connection(ClientId),
    /// A client that beats. The row is versioned.
    Beats,
    /// The replicated store. The row is a persistent instance, and stays until a client deregisters it.
    Store,
    /// A bridge, which copies the row from Nacos. The publication has the least stamp, so every live native publisher wins.
    /// Its version is in [`MirroredRow`].
    Mirror,
}

impl Publisher {
    /// The connection, if the publisher is one.
    pub(crate) fn connection(self) -> Option<ClientId> {
        match self {
            Publisher::Connection(client) => Some(client),
            Publisher::Beats | Publisher::Store | Publisher::Mirror => None,
        }
    }
}

/// Registration of a row by one publisher.
#[derive(Clone, Debug)]
pub struct Publication {
    /// The publisher.
    pub publisher: Publisher,
    /// Time and member of the registration.
    pub stamp: Stamp,
    /// The instance from the publisher.
    pub instance: Arc<Instance>,
    /// True when the member of the publisher is not alive. The publication stays for a while, or until a live
    /// publisher registers the row.
    pub is_orphan: bool,
    /// True when another publisher has registered the row since. That publisher may have removed its registration
    /// again.
    pub is_superseded: bool,
}

impl Publication {
    /// Creates a publication that is neither an orphan nor superseded.
    pub(crate) fn new(publisher: Publisher, stamp: Stamp, instance: Arc<Instance>) -> Self {
        Publication {
            publisher,
            stamp,
            instance,
            is_orphan: false,
            is_superseded: false,
        }
    }

    /// True while the publisher counts as alive: it does not miss its beats, and its member lives.
    pub(crate) fn is_alive(&self) -> bool {
        !self.is_orphan && !self.is_silent()
    }

    /// True when the publisher should beat and has fallen silent.
    pub(crate) fn is_silent(&self) -> bool {
        self.publisher == Publisher::Beats && !self.instance.healthy
    }
}

/// The version of a row that Nacos lists.
#[derive(Clone, Debug)]
pub struct MirroredRow {
    /// Time and member of the write.
    pub stamp: Stamp,
    /// The instance; `None` when a native registration has superseded it.
    pub instance: Option<Arc<Instance>>,
}

/// Way on which a beat has arrived.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Heard {
    /// From the client itself.
    Direct,
    /// From another member.
    Relayed,
    /// From another member, after a wait of unknown length. Such a beat cannot show that the owner is wrong.
    Delayed,
}

/// The beats of a row at this member, and the next check of the row.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct BeatsHeard {
    /// Time of the last beat, or of the last healthy version from another member.
    pub(crate) last: Millis,
    /// Time of the last beat, direct or from another member. Unlike in `last`, a version that the owner writes does
    /// not count.
    pub(crate) alive: Option<Millis>,
    /// Number of the valid wheel entry for this row. Entries with another number are out of date.
    pub(crate) watch: u64,
    /// Time of the valid entry.
    pub(crate) look: Millis,
    /// True when the row has had a beat after its registration. Only then can it fall silent.
    pub(crate) is_regular: bool,
    /// Time for which the row has stayed healthy after its time limit. Its removal is delayed by the same time.
    pub(crate) held: Millis,
}

#[derive(Clone, Debug)]
pub(crate) struct Row {
    /// Stable hash of service and row.
    pub(crate) hash: u64,
    pub(crate) publications: SmallVec<Publication, 1>,
    pub(crate) beats: Option<Box<BeatsHeard>>,
    /// The last change of its presence, health, `enabled` or quarantine, or of its weight to or from 0.
    pub(crate) since: Since,
}

impl Row {
    pub(crate) fn publication(&self, publisher: Publisher) -> Option<&Publication> {
        self.publications.iter().find(|p| p.publisher == publisher)
    }

    /// True for a persistent instance, of the store or of Nacos.
    pub(crate) fn is_persistent(&self) -> bool {
        self.publications.iter().any(|p| p.instance.is_persistent)
    }

    /// True when a publisher has given a sign of life. A row from a disk snapshot has none until its client returns.
    pub(crate) fn has_sign_of_life(&self) -> bool {
        self.publications.iter().any(|p| match p.publisher {
            Publisher::Beats => self.beats.as_ref().is_some_and(|beats| beats.alive.is_some()),
            _ => !p.is_orphan,
        })
    }

    /// True when a connection other than `client` publishes the row.
    pub(crate) fn has_other_connection(&self, client: ClientId) -> bool {
        let mut connections = self.publications.iter().filter_map(|p| p.publisher.connection());
        connections.any(|other| other != client)
    }

    /// Whether another publisher has registered the row since `client` did. `None`: nobody has, or that publisher is an
    /// orphan. True while that publisher is a connection of the same member.
    pub(crate) fn superseded_here(&self, client: ClientId) -> Option<bool> {
        let own = self.publication(Publisher::Connection(client))?;
        let mut newer = self.publications.iter().filter(|p| p.stamp > own.stamp);
        if !own.is_superseded || newer.clone().any(|p| p.is_orphan) {
            return None;
        }
        let is_here = |p: &Publication| matches!(p.publisher, Publisher::Connection(other) if other.origin == client.origin);
        Some(newer.any(is_here))
    }
}

/// The instance that readers see: the instance from the publisher, with the values of the override.
pub(crate) fn overlaid(instance: &Arc<Instance>, over: Option<&Override>) -> Arc<Instance> {
    match over {
        None => instance.clone(),
        Some(over) => Arc::new(over.laid_over(instance)),
    }
}
