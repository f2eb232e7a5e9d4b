//! The subscribers at all members, as the Nacos APIs list them. `naming/subscribers.rs` has pages of subscriptions.

use std::collections::{BTreeSet, HashSet};

use rollcall_core::ServiceKey;
use rollcall_node::ServiceSubscriber;
use rollcall_node::rights::Scope;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::application::Application;
use crate::request::member_questions::{Question, ask_others};
use crate::request::sender::Sender;

/// Asks a member for the subscribers of all services whose group and name contain those of one service, as Nacos 2.5.1 does.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SimilarSubscribers {
    namespace_id: SmolStr,
    group_name: SmolStr,
    service_name: SmolStr,
}

/// A [`ServiceSubscriber`] in the answer of a member.
#[derive(Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Subscriber {
    namespace: SmolStr,
    group: SmolStr,
    name: SmolStr,
    client: SmolStr,
    ip: SmolStr,
    port: u16,
    agent: SmolStr,
    app: SmolStr,
}

impl From<Subscriber> for ServiceSubscriber {
    fn from(one: Subscriber) -> Self {
        ServiceSubscriber {
            service: ServiceKey::new(&one.namespace, &one.group, &one.name),
            client: one.client,
            ip: one.ip,
            port: one.port,
            agent: one.agent,
            app: one.app,
        }
    }
}

impl SimilarSubscribers {
    /// Asks for the subscribers of `service`, and of those with a longer name or group.
    pub fn of(service: &ServiceKey) -> Self {
        SimilarSubscribers {
            namespace_id: service.namespace().into(),
            group_name: service.group().into(),
            service_name: service.name().into(),
        }
    }

    /// The answer of this node.
    pub fn here(&self, app: &Application) -> Vec<Subscriber> {
        let is_meant = |service: &ServiceKey| {
            service.namespace() == self.namespace_id.as_str()
                && service.group().contains(self.group_name.as_str())
        };
        let node = app.executor().node();
        let similar = node.pushes.subscribed_with_name_part(&self.service_name);
        let services: BTreeSet<_> = similar.into_iter().filter(is_meant).collect();
        let found = node.reports.subscribers(&services).into_iter();
        let found = found.map(|one| Subscriber {
            namespace: one.service.namespace().into(),
            group: one.service.group().into(),
            name: one.service.name().into(),
            client: one.client,
            ip: one.ip,
            port: one.port,
            agent: one.agent,
            app: one.app,
        });
        found.collect()
    }

    /// The answers of this node, and then of the other members. Of subscribers that differ only in their id, keeps the first. The
    /// responses of Nacos cannot name a missing member.
    pub async fn everywhere(self, app: &Application) -> Vec<Subscriber> {
        let mut found = self.here(app);
        let others = ask_others(app, &Sender::default(), self).await.answers;
        found.extend(others.into_iter().flat_map(|(_, found)| found));
        let mut seen = HashSet::new();
        found.retain(|one| {
            let client = SmolStr::default();
            seen.insert(Subscriber {
                client,
                ..one.clone()
            })
        });
        found
    }
}

impl Question for SimilarSubscribers {
    const NAME: &'static str = "similarSubscribers";
    type Answer = Vec<Subscriber>;

    async fn answer(self, app: &Application, _: Scope) -> Self::Answer {
        self.here(app)
    }
}
