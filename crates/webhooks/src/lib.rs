//! What webhooks send, and when. `docs/use/webhooks.md` describes it for operators.
//!
//! The crate does no I/O and reads no clock. `rollcall_app::webhooks` runs it.
//!
//! | file | contents |
//! |---|---|
//! | `definition`, `filter` | what an administrator says about a webhook, and its rules; which events it gets |
//! | `state`, `tracker` | the state of a service or a member; when a new one is due |
//! | `payload` | the JSON of events |
//! | `request`, `chat`, `wording`, `signature` | the request for each format; the text for chats, and its sentences; the signatures |
//! | `complaint`, `verdict` | the errors of chats; what a response means |
//! | `retry`, `refusals` | the time until the next attempt; when a refused event is dropped |
//! | `warnings` | what is probably wrong with a webhook |

mod chat;
mod complaint;
pub mod definition;
pub mod filter;
pub mod payload;
pub mod refusals;
pub mod request;
pub mod retry;
mod signature;
pub mod state;
pub mod tracker;
pub mod verdict;
pub mod warnings;
mod wording;
