//! Which publication of a row counts. These functions look only at stamps, never at the way or the order of arrival. So all
//! members that have the same facts show the same instance.

use crate::clock::Stamp;
use crate::registry::row::{Publication, Row};

impl Row {
    /// The publication that readers see: the newest one, also if it is an orphan, because that is the last registration of a
    /// client that moves. An instance whose beats are missing comes last, so a row stays healthy while it has another publisher.
    pub(crate) fn shown(&self) -> Option<&Publication> {
        self.publications.iter().max_by_key(|p| (!p.is_silent(), p.stamp))
    }
}

/// True when `publication` takes the place of an orphan for good.
pub(crate) fn replaces(publication: &Publication, orphan: &Publication) -> bool {
    orphan.is_orphan && publication.is_alive() && publication.stamp > orphan.stamp
}

/// Whether a publication from another member joins those that are `held` of its row. `deregistered`: the stamp of the
/// row's last deregistration.
///
/// What was deregistered stays out until its client has registered it again. A publication that is listed already stays until
/// its origin has asked the client, since the deregistration may have come from another one.
pub(crate) fn admits(held: &[Publication], deregistered: Option<Stamp>, arriving: &Publication) -> bool {
    let known = held.iter().find(|p| p.publisher == arriving.publisher);
    match known {
        Some(known) if known.stamp > arriving.stamp => false,
        Some(known) if !known.is_orphan => !arriving.is_orphan,
        _ => deregistered < Some(arriving.stamp) && !held.iter().any(|p| replaces(p, arriving)),
    }
}
