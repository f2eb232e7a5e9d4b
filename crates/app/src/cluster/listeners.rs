//! Which contents the listeners at all members have, as the Nacos APIs list them. `configs/reading/listeners.rs` also judges them.

use rollcall_consensus::parts::configurations::hex;
use rollcall_core::ConfigurationKey;
use rollcall_node::rights::Scope;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::application::Application;
use crate::request::member_questions::{Question, ask_others};
use crate::request::sender::Sender;

/// Asks a member for the listeners at an address, or else for those of a configuration.
#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ListenedContents {
    ip: Option<SmolStr>,
    namespace_id: SmolStr,
    group_name: SmolStr,
    data_id: SmolStr,
}

/// What one listener has of one configuration.
#[derive(Serialize, Deserialize)]
pub struct ListenedContent {
    /// The address of the listener.
    pub ip: SmolStr,
    /// The namespace of the configuration.
    pub namespace: SmolStr,
    /// The group of the configuration.
    pub group: SmolStr,
    /// The data id of the configuration.
    pub data_id: SmolStr,
    /// Hexadecimal digits; empty when the listener has no content.
    pub md5: String,
}

impl ListenedContents {
    /// Asks for the listeners of a configuration.
    pub fn of(key: &ConfigurationKey) -> Self {
        ListenedContents {
            ip: None,
            namespace_id: key.namespace().into(),
            group_name: key.group().into(),
            data_id: key.data_id().into(),
        }
    }

    /// Asks for the listeners at an IP address.
    pub fn at(ip: &str) -> Self {
        ListenedContents {
            ip: Some(ip.into()),
            ..Self::default()
        }
    }

    /// The answer of this node.
    pub fn here(&self, app: &Application) -> Vec<ListenedContent> {
        let listeners = &app.executor().node().configurations;
        let found = match &self.ip {
            Some(ip) => listeners.listeners_at(ip),
            None => listeners.listeners_to(&ConfigurationKey::new(
                &self.namespace_id,
                &self.group_name,
                &self.data_id,
            )),
        };
        let found = found.into_iter().map(|status| {
            let md5 = status
                .md5
                .map(|md5| hex(&app.configurations().shown_md5(&status.key, md5)));
            ListenedContent {
                ip: status.ip,
                namespace: status.key.namespace().into(),
                group: status.key.group().into(),
                data_id: status.key.data_id().into(),
                md5: md5.unwrap_or_default(),
            }
        });
        found.collect()
    }

    /// The answers of this node, and then of the other members. The responses of Nacos cannot name a missing member.
    pub async fn everywhere(self, app: &Application) -> Vec<ListenedContent> {
        let mut found = self.here(app);
        let others = ask_others(app, &Sender::default(), self).await.answers;
        found.extend(others.into_iter().flat_map(|(_, found)| found));
        found
    }
}

impl Question for ListenedContents {
    const NAME: &'static str = "listenedContents";
    type Answer = Vec<ListenedContent>;

    async fn answer(self, app: &Application, _: Scope) -> Self::Answer {
        self.here(app)
    }
}
