//! Proposals. The store decides whether a change may be made; these are the use cases around that.
//!
//! | file | contents |
//! |---|---|
//! | [`stored_proposals`] | this member's copy of the proposals, and their metrics |
//! | `expiry` | closes and removes old proposals |
//! | [`proposals`], `approval`, `proposal_view` | opens, closes and reads proposals |
//! | `backup` | proposals and rules as lines of a backup |

mod approval;
pub(crate) mod backup;
pub(crate) mod expiry;
mod proposal_view;
pub mod proposals;
pub mod stored_proposals;
#[cfg(test)]
mod tests;
