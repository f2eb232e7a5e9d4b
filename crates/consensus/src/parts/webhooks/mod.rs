//! Webhooks: their definitions, the messages that wait for each, and what the sender has reported so far.
//!
//! Definitions, messages and reported states are opaque here, so a new field in one of them needs no new command. Readers
//! of the store learn none of these rows: they ask with the functions of `queries.rs`.
//!
//! | files | contents |
//! |---|---|
//! | `rows.rs` | the rows and their keys |
//! | `apply.rs`, `queue.rs` | what each command changes; the bounded queue of one webhook |
//! | `queries.rs` | what the rest of the program reads |

mod apply;
mod queries;
mod queue;
mod rows;
#[cfg(test)]
mod tests;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

pub use self::queries::{all, attempts, checkpoint, find, queued, reported};
pub(super) use self::rows::row;
pub use self::rows::{Attempt, Checkpoint, Message, Progress, Webhook};
use crate::parts::users::Secret;

// The limits decide what commands do, so they are the same in all versions.

/// Largest number of webhooks.
pub const MAX_WEBHOOKS: usize = 64;
/// Largest number of messages that wait for one webhook.
pub(crate) const MAX_QUEUED: u64 = 10_000;
/// Largest size of their bodies, in bytes.
pub(crate) const MAX_QUEUED_BYTES: u64 = 16 << 20;
/// Number of attempts that are kept for one webhook.
pub(crate) const N_ATTEMPTS: usize = 20;

/// A change of webhooks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Adds or changes a webhook. Its messages stay, and the next attempt is due at once.
    Put {
        /// Its name.
        name: SmolStr,
        /// As [`Webhook::definition`].
        definition: Secret,
        /// As [`Webhook::is_enabled`].
        is_enabled: bool,
        /// The version that it must have, 0 if it must not exist; `None` for any.
        base: Option<u64>,
        /// The present time, in milliseconds since 1970.
        time: u64,
    },
    /// Removes a webhook with its messages.
    Remove(SmolStr),
    /// Queues messages, together with the state that they report.
    Collect(Box<Collection>),
    /// Notes an attempt and what follows from it. The same command a second time changes nothing.
    Settle {
        /// The name of the webhook.
        name: SmolStr,
        /// Its version at the time of the attempt.
        version: u64,
        /// The attempt.
        attempt: Attempt,
        /// What follows from it.
        effect: Effect,
    },
    /// Drops the oldest messages of a webhook.
    Expire {
        /// The id of the webhook.
        id: u64,
        /// Messages that were queued before this time go, in milliseconds since 1970.
        before: u64,
        /// The present time.
        time: u64,
    },
    /// Gives up one event, and forgets the failures so far.
    Skip {
        /// The name of the webhook.
        name: SmolStr,
        /// The version that it must have.
        version: u64,
        /// The event, which must still wait.
        event: Waiting,
        /// The present time.
        time: u64,
        /// As [`Progress::not_before`].
        not_before: u64,
    },
}

/// An event that waits for a webhook.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Waiting {
    /// The message with this number.
    Message(u64),
    /// The notice that so many messages were dropped since the creation of the webhook. It does not count as dropped itself.
    Notice(u64),
}

/// What the sender has found since a checkpoint.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Collection {
    /// The checkpoint afterwards, but with the revision before. So a former leader cannot report a change again.
    pub checkpoint: Checkpoint,
    /// Subjects with their new reported states; `None` forgets a subject.
    pub states: Vec<(Vec<u8>, Option<Vec<u8>>)>,
    /// Messages, each with the ids of its webhooks.
    pub messages: Vec<(Message, Vec<u64>)>,
}

/// What follows from an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Effect {
    /// Nothing, because it was a test.
    None,
    /// The receiver has taken messages.
    Delivered {
        /// The messages with numbers below this one are done.
        below: u64,
        /// The receiver knows of so many dropped messages.
        n_dropped: u64,
        /// As [`Progress::not_before`].
        not_before: u64,
    },
    /// The messages stay.
    Failed {
        /// As [`Progress::n_failures`].
        n_failures: u32,
        /// As [`Progress::not_before`].
        not_before: u64,
    },
    /// The receiver wants no more messages, so the webhook is disabled.
    Gone,
}

/// What a command has done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// It is done.
    Done {
        /// Number of messages that it has dropped.
        n_dropped: u64,
    },
    /// Nothing has changed, because there is no such webhook.
    Missing,
    /// Nothing has changed, because the version or the revision is another one, or the event no longer waits.
    Conflict,
    /// Nothing has changed, because there are [`MAX_WEBHOOKS`] already.
    TooMany,
}
