//! Describes what a change is about, for "before" and "after" in the audit log.

use rollcall_configs::table::Table;
use rollcall_core::model::service_key::GROUP_SEPARATOR;
use rollcall_core::registry::{Guarded, HiddenRows, RecordKey, RecordKind};
use rollcall_core::{ConfigurationKey, ServiceKey};
use rollcall_node::{Node, Subject};
use rollcall_transfer::backup::item::Item;
use rollcall_users::audit_entry::Changed;
use serde_json::{Value, json};
use smol_str::SmolStr;

/// Largest number of instances in one description.
const INSTANCES: usize = 4;

/// The thing that a request changes.
#[derive(Clone, Debug)]
pub enum Target {
    /// A configuration.
    Configuration(ConfigurationKey),
    /// The instances at one address.
    Instances(ServiceKey, HiddenRows),
    /// Settings of operators.
    Records(Vec<RecordKey>),
    /// The switches.
    Switches,
}

impl Target {
    /// All that a request may change which names this subject, and perhaps an address and a cluster. The handler may ignore
    /// both, so they only add targets.
    pub fn of(subject: Subject<'_>, address: Option<(&str, u16)>, cluster: Option<&str>) -> Vec<Target> {
        let cluster = cluster.map(SmolStr::new);
        let mut targets = Vec::new();
        let named = match subject {
            Subject::Configuration {
                namespace,
                group,
                data_id,
            } => Target::Configuration(ConfigurationKey::new(namespace, group, data_id)),
            Subject::Service {
                namespace,
                group,
                name,
            } => {
                let (group, name) = name.split_once(GROUP_SEPARATOR).unwrap_or((group, name));
                let service = ServiceKey::new(namespace, group, name);
                targets.extend(address.map(|(ip, port)| {
                    Target::Instances(
                        service.clone(),
                        HiddenRows {
                            ip: ip.into(),
                            port,
                            cluster: cluster.clone(),
                        },
                    )
                }));
                targets.extend(
                    cluster
                        .map(|cluster| Target::Records(vec![RecordKey::Cluster(service.clone(), cluster)])),
                );
                Target::records_of(namespace, Some(&service))
            }
            Subject::Namespace(id) => Target::records_of(id, None),
            Subject::Cluster => Target::Switches,
            _ => return targets,
        };
        targets.push(named);
        targets
    }

    /// The records that a namespace names by itself, or one of its services.
    fn records_of(namespace: &str, service: Option<&ServiceKey>) -> Target {
        let key = |kind: &RecordKind| match kind {
            RecordKind::Namespace => service.is_none().then(|| RecordKey::Namespace(namespace.into())),
            RecordKind::Service => service.cloned().map(RecordKey::Service),
            RecordKind::ListGuard => Some(RecordKey::ListGuard(match service {
                Some(service) => Guarded::Service(service.clone()),
                None => Guarded::Namespace(namespace.into()),
            })),
            // These have other targets. Health shows in that of its instance.
            RecordKind::Cluster | RecordKind::Quarantine | RecordKind::Health | RecordKind::Switch => None,
        };
        Target::Records(RecordKind::ALL.iter().filter_map(key).collect())
    }

    /// What this node holds of the target now. Names the text of a configuration only by its MD5.
    fn state(&self, node: &Node, configurations: &Table) -> Value {
        let registry = node.registry();
        let record = |key: &RecordKey| {
            Some(without_secrets(json!(Item::of_record(
                key.clone(),
                registry.records().get(key)?
            )?)))
        };
        let mut found: Vec<Value> =
            match self {
                Target::Switches => return json!(node.switches.all()),
                Target::Records(keys) => keys.iter().filter_map(record).collect(),
                Target::Configuration(key) => {
                    let releases = configurations.releases(key);
                    let all = releases.formal().into_iter().chain(releases.gray());
                    let name = Subject::from(key).to_string();
                    all.map(|release| { let is_gray = release.audience.is_some();
json!({"name": name, "md5": release.md5_text(), "bytes": release.size, "gray": is_gray}) }).collect()
                }
                Target::Instances(service, rows) => {
                    let view = registry.service(service).map(|service| service.view());
                    let there = view
                        .iter()
                        .flat_map(|view| view.at(&rows.ip, rows.port))
                        .take(INSTANCES);
                    let there = there.map(|instance| json!(Item::of_instance(service, (**instance).clone())));
                    there
                        .chain(record(&RecordKey::Quarantine(service.clone(), rows.clone())))
                        .collect()
                }
            };
        match found.len() {
            0 | 1 => found.pop().unwrap_or_default(),
            _ => Value::Array(found),
        }
    }

    /// Waits for `work`. Returns its result, and the changes of the targets.
    pub async fn around<T>(
        targets: Vec<Target>,
        node: &Node,
        configurations: &Table,
        work: impl Future<Output = T>,
    ) -> (T, Vec<Changed>) {
        let states = || Vec::from_iter(targets.iter().map(|target| target.state(node, configurations)));
        let (before, result, after) = (states(), work.await, states());
        let changed = before
            .into_iter()
            .zip(after)
            .filter(|(before, after)| before != after);
        (
            result,
            changed.map(|(before, after)| Changed { before, after }).collect(),
        )
    }
}

/// Keeps only the type of a health check. Its path, headers and password may have secrets.
fn without_secrets(mut item: Value) -> Value {
    if let Some(checker) = item.pointer_mut("/cluster/healthChecker") {
        let whole: Value = serde_json::from_str(checker.as_str().unwrap_or_default()).unwrap_or_default();
        *checker = whole["type"].clone();
    }
    item
}
