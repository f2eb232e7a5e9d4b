//! The five rules that keep a cluster on one store, as `docs/operate/members.md` states them. Pure: no I/O and no clock.

pub(crate) mod admission;
pub(crate) mod copies;
pub(crate) mod dropped_voters;
pub(crate) mod founding_quorum;
pub(crate) mod readiness;
#[cfg(test)]
mod tests;
