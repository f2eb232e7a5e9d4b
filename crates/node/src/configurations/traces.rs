//! Who has fetched the content of a rollout at this node, and which listeners have ended with it. The leader of the store
//! collects these traces, since a process that a content ends is in no list of listeners.

use std::collections::{BTreeMap, VecDeque};

use rollcall_core::model::audience::Channel;
use rollcall_core::{ConfigurationKey, Millis, Now};
use smol_str::SmolStr;

use crate::configurations::listener::Md5;

/// Largest number of traces of each [`Act`] that are kept for one rollout. The oldest go first.
const MAX_KEPT: usize = 20_000;
/// Time in which a client that follows a request to move has left.
const MOVE_TIME: Millis = Millis::secs(5);

/// What a client has done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TraceKind {
    /// It has fetched the content.
    Fetched,
    /// It had the content, and has stopped listening without being asked to.
    Ended,
}

/// What the node has seen of a client.
#[derive(Clone, Copy, Debug)]
pub(super) enum Act {
    Fetch,
    End,
    /// It has left unasked while the node was unresponsive. It has probably gone to another node, but may have ended.
    SupposedMove,
    /// It has left after it was asked to move at this time. Some clients ignore the request, and may have ended. So it is a
    /// supposed move if the client has fetched the content since then, or has taken long. Otherwise it leaves no trace.
    EndAfterRequest(Millis),
}

/// One act of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Trace {
    /// Rises with each trace of a rollout.
    pub number: u64,
    /// What it has done.
    pub kind: TraceKind,
    /// Its IP address.
    pub ip: SmolStr,
    /// How it reads.
    pub channel: Channel,
    /// When, on the monotonic clock.
    pub time: Millis,
}

/// A rollout whose content is traced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TracedContent {
    /// The id of the rollout.
    pub rollout: u64,
    /// MD5 of its content.
    pub md5: [u8; 16],
}

/// How far a reader of traces is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TraceCursor {
    /// Wall time at which the node began to trace. A node that restarts numbers its traces anew.
    pub began: u64,
    /// The number of the last trace.
    pub number: u64,
}

#[derive(Debug)]
struct Log {
    /// The files of the rollout, each with the MD5 of its content.
    contents: Vec<(ConfigurationKey, [u8; 16])>,
    head: TraceCursor,
    /// Apart from the ends, which no flood of reads may push out.
    fetches: VecDeque<Trace>,
    ends: VecDeque<Trace>,
    supposed_moves: VecDeque<Trace>,
}

impl Log {
    fn has_fetched_since(&self, channel: Channel, time: Millis) -> bool {
        let mut recent = self.fetches.iter().rev().take_while(|fetch| fetch.time >= time);
        recent.any(|fetch| fetch.channel == channel)
    }

    fn is_after(&self, cursor: TraceCursor, trace: &Trace) -> bool {
        cursor.began != self.head.began || trace.number > cursor.number
    }
}

/// The traces of all open rollouts, by their ids.
#[derive(Debug, Default)]
pub(super) struct Traces(BTreeMap<u64, Log>);

impl Traces {
    /// Begins or continues to trace these contents, and forgets all others.
    pub(super) fn follow(&mut self, contents: Vec<(ConfigurationKey, TracedContent)>, now: Now) {
        let mut former = std::mem::take(&mut self.0);
        let mut rollouts = BTreeMap::<_, Vec<_>>::new();
        for (key, TracedContent { rollout, md5 }) in contents {
            rollouts.entry(rollout).or_default().push((key, md5));
        }
        for (rollout, contents) in rollouts {
            let kept = former.remove(&rollout).filter(|log| log.contents == contents);
            let log = kept.unwrap_or_else(|| Log {
                contents,
                head: TraceCursor {
                    began: now.wall.0,
                    number: 0,
                },
                fetches: VecDeque::new(),
                ends: VecDeque::new(),
                supposed_moves: VecDeque::new(),
            });
            self.0.insert(rollout, log);
        }
    }

    /// Adds a trace to each rollout of which the client has a content. `has` says what it has of a configuration.
    pub(super) fn add(
        &mut self,
        act: Act,
        ip: &SmolStr,
        channel: Channel,
        has: &dyn Fn(&ConfigurationKey) -> Md5,
        now: Now,
    ) {
        for log in self.0.values_mut() {
            if log.contents.iter().all(|(key, md5)| has(key) != Some(*md5)) {
                continue;
            }
            let (kept, kind) = match act {
                Act::Fetch => (&mut log.fetches, TraceKind::Fetched),
                Act::End => (&mut log.ends, TraceKind::Ended),
                Act::EndAfterRequest(asked)
                    if now.mono.since(asked) <= MOVE_TIME && !log.has_fetched_since(channel, asked) =>
                {
                    continue;
                }
                Act::SupposedMove | Act::EndAfterRequest(_) => (&mut log.supposed_moves, TraceKind::Ended),
            };
            if kept.len() == MAX_KEPT {
                kept.pop_front();
            }
            log.head.number += 1;
            kept.push_back(Trace {
                number: log.head.number,
                kind,
                ip: ip.clone(),
                channel,
                time: now.mono,
            });
        }
    }

    /// The traces of a rollout after a cursor, the oldest first, and the next cursor.
    pub(super) fn after(&self, rollout: u64, cursor: TraceCursor) -> Option<(Vec<Trace>, TraceCursor)> {
        let log = self.0.get(&rollout)?;
        let is_new = |trace: &&Trace| log.is_after(cursor, trace);
        let fetches = log.fetches.iter().rev().take_while(is_new);
        let ends = log.ends.iter().rev().take_while(is_new);
        let mut found: Vec<_> = fetches.chain(ends).cloned().collect();
        found.sort_unstable_by_key(|trace| trace.number);
        Some((found, log.head))
    }

    /// The supposed moves of a rollout between two cursors, the newest first.
    pub(super) fn supposed_moves(&self, rollout: u64, after: TraceCursor, until: TraceCursor) -> Vec<Trace> {
        let Some(log) = self.0.get(&rollout) else {
            return Vec::new();
        };
        let moves = log.supposed_moves.iter().rev();
        moves
            .skip_while(|trace| log.is_after(until, trace))
            .take_while(|trace| log.is_after(after, trace))
            .cloned()
            .collect()
    }

    pub(super) fn len(&self) -> usize {
        self.0
            .values()
            .map(|log| log.fetches.len() + log.ends.len() + log.supposed_moves.len())
            .sum()
    }
}
