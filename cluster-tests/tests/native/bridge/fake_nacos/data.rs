//! What the nodes of the fake hold, all in the default namespace and group. Tests change it as operators of Nacos would.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use cluster_tests::Instance;
use cluster_tests::client::merged;
use cluster_tests::connection::{Payload, payload};
use md5::{Digest, Md5};
use serde_json::{Value, json};
use tokio::sync::mpsc::UnboundedSender;

pub(crate) const PASSWORD: &str = "pass&word of Nacos";
pub(crate) const SLOW: &str = "slow";
pub(super) const GROUP: &str = "DEFAULT_GROUP";

pub(crate) fn md5(content: &str) -> String {
    format!("{:032x}", u128::from_be_bytes(Md5::digest(content).into()))
}

pub(crate) fn persistent_row(port: u16) -> Value {
    merged(
        Instance::at("127.0.0.1", port).to_json(),
        json!({"ephemeral": false}),
    )
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// One TCP connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Peer {
    pub(super) node: usize,
    pub(super) id: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fault {
    /// Each query for a beta release fails, as in a cluster of 2.5.1 with embedded storage.
    NoBetaQuery,
    /// Lists of configurations have their total, but no items.
    ShortLists,
    /// Each connection reaches the other node than the last one.
    Balanced,
    /// As `ShortLists`, and no detail finds its configuration.
    Blank,
    /// Lists have another content for [`SLOW`], and a request for its detail waits until this fault ends.
    Stalled,
    /// Changes of persistent instances are not pushed.
    LatePushes,
    /// The main port of this node takes requests, and answers none.
    Hung(usize),
}

/// What Nacos keeps on disk. The default is an empty database.
#[derive(Clone, Default)]
pub(crate) struct Database {
    pub(crate) persistent: BTreeMap<String, Vec<Value>>,
    /// As the admin API shows them, by data id.
    pub(crate) configurations: BTreeMap<String, Value>,
    /// The data ids whose last entry in the history is a removal.
    pub(super) removed: BTreeSet<String>,
    /// The fields that operators have set, by service and port.
    pub(super) overrides: BTreeMap<(String, u16), Value>,
    /// Protection thresholds, by service.
    pub(crate) thresholds: BTreeMap<String, f64>,
    /// Health checks of the default cluster, by service.
    pub(crate) checks: BTreeMap<String, Value>,
    /// The names of namespaces, by id. They stay empty.
    pub(crate) namespaces: BTreeMap<String, String>,
}

pub(crate) struct Session {
    pub(super) labels: Value,
    pub(super) pushes: UnboundedSender<Result<Payload, tonic::Status>>,
    pub(super) batches: BTreeMap<String, Vec<Value>>,
    pub(super) subscribed: BTreeSet<String>,
    pub(crate) listened: BTreeSet<String>,
    pub(super) last_request: Instant,
}

impl Session {
    pub(super) fn push(&self, kind: &str, body: Value) {
        self.pushes
            .send(Ok(payload(kind, &merged(body, json!({"requestId": "1"})))))
            .ok();
    }
}

#[derive(Default)]
pub(crate) struct Data {
    pub(crate) version: &'static str,
    pub(crate) members: Vec<String>,
    pub(crate) fault: Option<Fault>,
    /// Requests that [`Fault::Stalled`] has held up.
    pub(crate) n_stalled: usize,
    pub(crate) sessions: BTreeMap<Peer, Session>,
    pub(crate) stored: Database,
    /// Whether it says that it requires logins.
    pub(crate) has_auth: bool,
    /// True when the password and the tokens of the administrator are no longer valid.
    pub(crate) refuses_login: bool,
    pub(crate) n_logins: usize,
    pub(crate) gray: BTreeSet<String>,
    /// The address of a 1.x client that polls for all configurations.
    pub(crate) poller: Option<&'static str>,
    /// True when clients read the last write at once.
    pub(crate) has_no_cache: bool,
    /// The content before the last write.
    pub(super) cache: BTreeMap<String, Value>,
    pub(super) counter: usize,
}

impl Data {
    pub(super) fn services(&self) -> BTreeSet<&String> {
        self.sessions
            .values()
            .flat_map(|it| it.batches.keys())
            .chain(self.stored.persistent.keys())
            .chain(self.stored.thresholds.keys())
            .collect()
    }

    pub(crate) fn rows(&self, service: &str) -> Vec<Value> {
        let batches = self.sessions.values().filter_map(|it| it.batches.get(service));
        let mut rows: Vec<_> = batches
            .chain(self.stored.persistent.get(service))
            .flatten()
            .map(|row| {
                let port = row["port"].as_u64().unwrap_or_default() as u16;
                let set = self.stored.overrides.get(&(service.into(), port));
                merged(row.clone(), set.cloned().unwrap_or(json!({})))
            })
            .collect();
        rows.sort_by_key(Value::to_string);
        rows.dedup();
        rows
    }

    pub(super) fn service_info(&mut self, service: &str) -> Value {
        let mut hosts = self.rows(service);
        hosts.retain(|row| row["enabled"] == true);
        self.counter += 1;
        json!({"serviceInfo": {"name": service, "groupName": GROUP, "clusters": "", "cacheMillis": 10000,
            "checksum": "", "reachProtectionThreshold": false, "lastRefTime": self.counter, "hosts": hosts}})
    }

    pub(super) fn push_list(&mut self, service: &str) {
        let info = self.service_info(service);
        for session in self
            .sessions
            .values()
            .filter(|it| it.subscribed.contains(service))
        {
            session.push("NotifySubscriberRequest", info.clone());
        }
    }

    /// Removes the persistent instance with this port, and adds `new`.
    pub(crate) fn write_persistent(&mut self, service: &str, port: u16, new: Option<Value>) {
        let rows = self.stored.persistent.entry(service.into()).or_default();
        rows.retain(|row| row["port"] != port);
        rows.extend(new);
        if self.fault != Some(Fault::LatePushes) {
            self.push_list(service);
        }
    }

    /// Overrides fields of the instance with this port, as the console does.
    pub(crate) fn set(&mut self, service: &str, port: u16, fields: Value) {
        let set = self
            .stored
            .overrides
            .entry((service.into(), port))
            .or_insert(json!({}));
        *set = merged(set.take(), fields);
        self.push_list(service);
    }

    pub(super) fn disconnect(&mut self, is_meant: impl Fn(&Peer) -> bool) {
        let (gone, kept) = std::mem::take(&mut self.sessions)
            .into_iter()
            .partition(|(peer, _)| is_meant(peer));
        self.sessions = kept;
        for service in gone.values().flat_map(|session| session.batches.keys()) {
            self.push_list(service);
        }
    }

    /// Ends the sessions that have sent nothing for 20 s, as Nacos does.
    #[allow(dead_code)] // Only the long tests cut a network.
    pub(crate) fn drop_silent(&mut self) {
        let silent = self
            .sessions
            .iter()
            .filter(|(_, it)| it.last_request.elapsed() > Duration::from_secs(20));
        let silent = BTreeSet::from_iter(silent.map(|(peer, _)| *peer));
        self.disconnect(|peer| silent.contains(peer));
    }

    pub(crate) fn content(&self, data_id: &str) -> Option<String> {
        Some(text(&self.stored.configurations.get(data_id)?["content"]).to_owned())
    }

    pub(crate) fn publish(&mut self, data_id: &str, content: &str) {
        self.publish_with(data_id, content, &Value::Null);
    }

    pub(crate) fn publish_with(&mut self, data_id: &str, content: &str, more: &Value) {
        self.remove(data_id);
        self.stored.removed.remove(data_id);
        self.counter += 1;
        let stored = json!({
            "modifyTime": self.counter,
            "tenant": "", "group": GROUP, "dataId": data_id, "content": content, "md5": md5(content),
            "type": more["type"].as_str().unwrap_or("text"), "desc": more["desc"], "configTags": more["config_tags"],
            "use": more["use"], "effect": more["effect"], "schema": more["schema"],
        });
        self.stored.configurations.insert(data_id.into(), stored);
    }

    pub(crate) fn remove(&mut self, data_id: &str) {
        self.stored.removed.insert(data_id.into());
        self.cache
            .extend(self.stored.configurations.remove_entry(data_id));
        for session in self.sessions.values().filter(|it| it.listened.contains(data_id)) {
            session.push(
                "ConfigChangeNotifyRequest",
                json!({"dataId": data_id, "group": GROUP}),
            );
        }
    }
}
