//! How features keep their data in the replicated store.
//!
//! | file | contents |
//! |---|---|
//! | `store_map`, `vault` | this member's copy of a table; its copy of the secrets, decrypted |
//! | `documents`, `fallback_values` | the stored forms of plans, proposals, webhooks and fallback rules |
//! | `leadership`, `leader_wait` | runs work at the leader only; how long a starting node waits for one |
//! | `closed_texts` | drops the texts of the oldest closed proposals |
//! | `errors` | a failed write as an error of the native API |

pub(crate) mod closed_texts;
pub(crate) mod documents;
pub(crate) mod errors;
pub(crate) mod fallback_values;
pub(crate) mod leader_wait;
pub(crate) mod leadership;
pub(crate) mod store_map;
pub(crate) mod vault;

pub use errors::write_failure;
pub use leadership::{Reads, while_leader};
