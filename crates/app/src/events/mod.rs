//! Use cases of the event journal: lists of events, and their live stream.
//!
//! | file | contents |
//! |---|---|
//! | `event_journal` | runs the journal of this node, and tells subscribers in the process of new events |
//! | `configurations` | makes events of the changes of configurations |
//! | `convert` | from the types of the journal to those of the API; who may see which event |
//! | `encoded_events` | the JSON of recent events, which all callers share |
//! | `history` | searches the own journal, and lets other members fill its gaps |
//! | `refusals` | keeps the registrations and heartbeats that this node has refused |
//! | `list`, `stream` | the use cases |

pub(crate) mod configurations;
pub mod convert;
pub mod encoded_events;
pub mod event_journal;
pub(crate) mod history;
pub mod list;
pub mod refusals;
pub mod stream;
