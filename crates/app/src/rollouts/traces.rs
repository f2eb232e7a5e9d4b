//! Collects from all members who has fetched the content of a rollout, and which listeners have ended with it.

use std::collections::BTreeMap;

use rollcall_api_types::{ColdSort, Time};
use rollcall_core::model::audience::Channel;
use rollcall_node::configurations::{self as local, TraceCursor, TraceKind};
use rollcall_node::rights::Scope;
use rollcall_rollout::Trace;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::application::Application;
use crate::request::member_questions::{Question, ask_all};
use crate::rollouts::survey::cluster;

/// The fields of a [`TraceCursor`].
type Cursor = (u64, u64);

/// Asks each member for its traces of a rollout after its cursor.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct TracesHere {
    rollout: u64,
    cursors: BTreeMap<SmolStr, Cursor>,
    /// Always true. Members of 0.9.0 cannot read the question without it.
    #[serde(default)]
    wants_supposed_moves: bool,
}

/// What the members have told since the last question.
#[derive(Default)]
pub(super) struct Collected {
    /// The oldest first.
    pub(super) traces: Vec<Trace>,
    pub(super) supposed_moves: Vec<Trace>,
    /// The monotonic time until which both are complete.
    pub(super) complete_until: Option<u64>,
}

/// A trace in the answer of a member.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct SentTrace {
    ended: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_supposed_move: bool,
    ip: SmolStr,
    connection: Option<u64>,
    /// In milliseconds, so clocks need not agree.
    age: u64,
}

impl Question for TracesHere {
    const NAME: &'static str = "rolloutTraces";
    /// `None` while the member does not know the rollout.
    type Answer = Option<(Vec<SentTrace>, Cursor)>;

    async fn answer(self, app: &Application, scope: Scope) -> Self::Answer {
        matches!(scope, Scope::Everything).then_some(())?;
        let node = app.executor().node();
        let (began, number) = self.cursors.get(node.address()).copied().unwrap_or_default();
        let cursor = TraceCursor { began, number };
        let (traces, next) = node.configurations.traces(self.rollout, cursor)?;
        let moves = node.configurations.supposed_moves(self.rollout, cursor, next);
        let now = app.executor().now().mono;
        let sent = |trace: local::Trace, is_supposed_move| SentTrace {
            is_supposed_move,
            ended: trace.kind == TraceKind::Ended,
            ip: trace.ip,
            connection: trace.channel.connection(),
            age: now.since(trace.time).0,
        };
        let traces = traces.into_iter().map(|trace| sent(trace, false));
        let moves = moves.into_iter().map(|trace| sent(trace, true));
        Some((traces.chain(moves).collect(), (next.began, next.number)))
    }
}

impl TracesHere {
    /// Begins with the oldest traces of a rollout.
    pub(super) fn of(rollout: u64) -> Self {
        TracesHere {
            rollout,
            cursors: BTreeMap::new(),
            wants_supposed_moves: true,
        }
    }

    /// The traces since the last call.
    pub(super) async fn collect(&mut self, app: &Application) -> Collected {
        let asked = app.executor().now();
        let found = ask_all(app, &cluster(), self.clone()).await;
        let is_complete =
            found.missing.is_empty() && found.answers.iter().all(|(_, answer)| answer.is_some());
        let mut collected = Collected {
            complete_until: is_complete.then_some(asked.mono.0),
            ..Collected::default()
        };
        for (member, answer) in found.answers {
            let Some((sent, cursor)) = answer else { continue };
            self.cursors.insert(member, cursor);
            for sent in sent {
                let list = match sent.is_supposed_move {
                    true => &mut collected.supposed_moves,
                    false => &mut collected.traces,
                };
                list.push(Trace {
                    has_ended: sent.ended,
                    ip: sent.ip,
                    channel: sent.connection.map_or(Channel::Http, Channel::Connection),
                    time: Time(asked.wall.0.saturating_sub(sent.age)),
                });
            }
        }
        collected.traces.cold_sort_by_key(|trace| trace.time);
        collected
    }
}
