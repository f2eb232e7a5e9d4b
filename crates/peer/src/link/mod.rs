//! Links: the streams that carry the frames of Distro to and from other members, one task for each.

pub(crate) mod accepted;
pub(crate) mod inbound;
mod linger;
pub(crate) mod outbound;
