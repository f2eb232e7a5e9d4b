//! Rules and proposals. The store decides whether a change may be made; these are the use cases around that.
//!
//! | file | contents |
//! |---|---|
//! | [`rules`] | lists, sets and removes rules; what they ask of a caller |
//! | [`recent_writers`] | whom a new rule would concern |
//! | [`open_proposals`] | this member's copy of the open proposals, and their metrics |
//! | `expiry` | closes old proposals |
//! | [`proposals`], `approval` | opens, reads and closes proposals |
//! | `second_user` | who is not the author |
//! | `backup` | both as lines of a backup |

mod approval;
pub(crate) mod backup;
pub(crate) mod expiry;
pub mod open_proposals;
pub mod proposals;
pub mod recent_writers;
pub mod rules;
mod second_user;
