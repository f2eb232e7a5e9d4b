//! Finds out whether anybody listens to a configuration. Without listeners a rollout could show nothing, so no rule asks for one.

use std::fmt;

use futures_util::future::BoxFuture;
use rollcall_configs::rule_refusal::{Doubt, Listeners};
use rollcall_configs::table::Reader;
use rollcall_core::{ConfigurationKey, Millis};
use rollcall_node::rights::Scope;
use serde::{Deserialize, Serialize};

use crate::application::Application;
use crate::configs::reading::listeners;
use crate::configs::writing::listener_census::ListenerCensus;
use crate::request::member_questions::{Question, ask_all};
use crate::request::sender::Sender;

/// Time in which the clients of a member that was down have come back.
const SETTLING_TIME: Millis = Millis::secs(60);

/// Asks a member for how many milliseconds it has served.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ServedFor {}

impl Question for ServedFor {
    const NAME: &'static str = "servedFor";
    type Answer = u64;

    async fn answer(self, app: &Application, _: Scope) -> u64 {
        app.serving_time().at(app.executor().now().mono).0
    }
}

/// Asks all members.
pub(crate) struct Census(pub(crate) Application);

impl ListenerCensus for Census {
    fn listeners<'a>(&'a self, keys: &'a [ConfigurationKey]) -> BoxFuture<'a, Listeners> {
        Box::pin(async move {
            let cluster = cluster();
            let (found, missing) = listeners::present(&self.0, &cluster, keys).await;
            if !found.is_empty() {
                return Listeners::Present;
            }
            if let Some(member) = missing.first() {
                return Listeners::Unknown(Doubt::SilentMember(member.node.as_str().into()));
            }
            let served = ask_all(&self.0, &cluster, ServedFor {}).await;
            let newest = served.answers.into_iter().min_by_key(|(_, time)| *time);
            match (served.missing.first(), newest) {
                (Some(member), _) => Listeners::Unknown(Doubt::SilentMember(member.node.as_str().into())),
                (None, Some((member, time))) if time < SETTLING_TIME.0 => {
                    Listeners::Unknown(Doubt::NewMember(member))
                }
                (None, _) => Listeners::Absent,
            }
        })
    }

    fn without_secrets<'a>(&'a self, key: &'a ConfigurationKey) -> BoxFuture<'a, Vec<(Reader, String)>> {
        Box::pin(async move {
            let (found, _) = listeners::present(&self.0, &cluster(), std::slice::from_ref(key)).await;
            let denied = found.iter().filter(|listener| !listener.receives_secrets);
            denied
                .map(|listener| (listener.reader(), listener.label()))
                .collect()
        })
    }
}

fn cluster() -> Sender {
    Sender {
        scope: Scope::Everything,
        ..Sender::default()
    }
}

impl fmt::Debug for Census {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Census").finish_non_exhaustive()
    }
}
