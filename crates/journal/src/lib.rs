//! The event journal: what changed, when and why. `docs/use/events.md` describes it for operators.
//!
//! ```text
//! queue of the registry -> merge each second -> live feed
//!                                           \-> merge each 10 s -> segments in memory -> files
//! ```
//!
//! The crate starts no thread and reads no clock. All times are milliseconds since 1970, above a counter of 16 bits.
//!
//! | file | contents |
//! |---|---|
//! | `record`, `from_event` | an event as the journal keeps it |
//! | `filter`, `gaps` | which events are wanted; the times of which events are missing |
//! | `segment` | the bytes of a segment, and its Bloom filter |
//! | `flapping`, `live` | merges the events of one subject; the latest events, for streams |
//! | `history`, `files` | the list of segments with its bounds; their files |
//! | `search` | finds events in the segments |
//! | `journal` | all of this together |

mod files;
mod filter;
mod flapping;
mod from_event;
mod gaps;
mod history;
mod journal;
mod live;
mod record;
mod search;
mod segment;

pub use filter::Filter;
pub use gaps::{Gap, GapReason};
pub use journal::{Journal, JournalSettings, Moment};
pub use live::{Behind, LiveFeed};
pub use record::{Author, EventId, Name, Record, Subject, Values};
pub use search::{Found, Search};

#[cfg(test)]
mod tests;
