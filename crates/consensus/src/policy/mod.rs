//! The rules that keep a cluster on one store that takes writes, as `docs/internals/store.md` states them. Pure: no I/O and no clock.
//!
//! | module | decides |
//! |---|---|
//! | `admission`, `clones` | whose messages count, and which process may use an id |
//! | `bootstrap` | when empty nodes create a store |
//! | `view`, `dropped_voters` | nothing: what a member knows about the others and their lists |
//! | `seats` | who votes, and how long a stopping voter stays |
//! | `next_step` | the leader's next change of the membership, and when it steps down |
//! | `elections` | who campaigns, who gets a pre-vote, and whom a leader names as its successor |
//! | `readiness` | when a starting node may become ready |
//! | `tests/search` | nothing: it tries these rules in each order of replacing machines |

pub(crate) mod admission;
pub(crate) mod bootstrap;
pub(crate) mod clones;
pub(crate) mod dropped_voters;
pub(crate) mod elections;
pub(crate) mod next_step;
pub(crate) mod readiness;
pub(crate) mod seats;
#[cfg(test)]
mod tests;
pub(crate) mod view;
