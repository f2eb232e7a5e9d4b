//! Rules and proposals. The store decides whether a change may be made; these are the use cases around that.
//!
//! | file | contents |
//! |---|---|
//! | [`rules`] | lists, sets and removes rules; what they ask of a caller |
//! | [`recent_writers`] | whom a new rule would concern |
//! | `census` | whether anybody listens to a configuration |
//! | `rollout_rules` | what rules ask of the plan and the promotion of a rollout |
//! | [`stored_proposals`] | this member's copy of the proposals, and their metrics |
//! | `expiry` | closes and removes old proposals |
//! | [`proposals`], `approval`, `proposal_view` | opens, closes and reads proposals |
//! | `second_user` | who is not the author |
//! | `backup` | both as lines of a backup |

mod approval;
pub(crate) mod backup;
pub(crate) mod census;
pub(crate) mod expiry;
mod proposal_view;
pub mod proposals;
pub mod recent_writers;
pub(crate) mod rollout_rules;
pub mod rules;
mod second_user;
pub mod stored_proposals;
