//! One item of a backup, as a line of JSON.

use rollcall_configs::draft::Draft;
use rollcall_consensus::parts::baselines::{Baseline, Owner};
use rollcall_consensus::parts::configurations::Key;
use rollcall_consensus::parts::fallbacks;
use rollcall_consensus::parts::users::Secret;
use rollcall_core::registry::{
    ClusterSettings, GUARD_MAX, Guarded, HiddenRows, NamespaceSettings, Override, Quarantine, Record,
    RecordKey, RowOp, ServiceSettings, VersionedValue,
};
use rollcall_core::{AboveLimit, Instance, Limit, Limits, Metadata, Millis, RowKey, ServiceKey, limits};
use rollcall_users::item::UserItem;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::backup::baseline_item::BaselineItem;
use crate::backup::configuration_item::{ConfigurationItem, RolloutItem};
use crate::backup::fallback_item::FallbackItem;
use crate::backup::pairs;
use crate::backup::review_items::{ProposalItem, RuleItem};
use crate::backup::secret_item::SecretItem;
use crate::backup::site_item::SiteItem;
use crate::backup::webhook_item::WebhookItem;

/// What a line says: an object with one field, which is named like the variant.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Item {
    /// A persistent instance.
    Instance(InstanceItem),
    /// A configuration, or one of its gray releases.
    Configuration(Box<ConfigurationItem>),
    /// A namespace that an operator has created.
    Namespace(NamespaceItem),
    /// The settings of a service.
    Service(ServiceItem),
    /// The settings of a cluster of a service.
    Cluster(ClusterItem),
    /// What an operator has set for one instance.
    Override(OverrideItem),
    /// Instances that are hidden from readers.
    Quarantine(QuarantineItem),
    /// The guard against empty lists for a namespace.
    NamespaceGuard(NamespaceGuardItem),
    /// The guard against empty lists for a service.
    ServiceGuard(ServiceGuardItem),
    /// A switch.
    Switch(SwitchItem),
    /// A user, a permission or a machine token.
    Access(UserItem),
    /// A webhook with its URL and secrets.
    Webhook(WebhookItem),
    /// A rule for changes of configurations.
    Rule(RuleItem),
    /// An open proposal.
    Proposal(Box<ProposalItem>),
    /// A rollout with its gray release.
    Rollout(Box<RolloutItem>),
    /// What `config apply` remembers of a configuration.
    Baseline(BaselineItem),
    /// A version of a secret, encrypted. It comes before the contents that name it.
    Secret(Box<SecretItem>),
    /// A fallback rule.
    Fallback(FallbackItem),
    /// The generated keys for the tokens of users, the one that signs first.
    TokenKeys(Vec<Secret>),
    /// A site with its token.
    Site(Box<SiteItem>),
}

/// An item in the form of the registry.
#[derive(Clone, PartialEq, Debug)]
pub enum Known {
    /// A persistent instance.
    Instance(ServiceKey, Instance),
    /// A configuration to publish.
    Configuration(Box<Draft>),
    /// An override.
    Override(ServiceKey, RowKey, Override),
    /// Any other setting.
    Record(RecordKey, Record),
    /// A user, a permission or a machine token.
    Access(UserItem),
    /// A webhook with its URL and secrets.
    Webhook(WebhookItem),
    /// A rule for changes of configurations.
    Rule(RuleItem),
    /// An open proposal.
    Proposal(Box<ProposalItem>),
    /// A rollout with its gray release.
    Rollout(Box<RolloutItem>),
    /// What `config apply` remembers of a configuration.
    Baseline(Key, Baseline, Box<Owner>),
    /// A version of a secret.
    Secret(Box<SecretItem>),
    /// A fallback rule.
    Fallback(fallbacks::Key, fallbacks::StoredFallback),
    /// The generated keys for the tokens of users.
    TokenKeys(Vec<Secret>),
    /// A site with its token.
    Site(Box<SiteItem>),
}

impl Item {
    /// A persistent instance.
    pub fn of_instance(service: &ServiceKey, instance: Instance) -> Item {
        Item::Instance(InstanceItem {
            service: service.into(),
            ip: instance.ip,
            port: instance.port,
            cluster: instance.cluster,
            weight: instance.weight,
            enabled: instance.enabled,
            healthy: instance.healthy,
            metadata: instance.metadata,
            instance_id: instance.instance_id,
        })
    }

    /// Reads a line of a backup.
    ///
    /// # Errors
    /// The line is no item.
    #[inline(never)]
    pub fn from_line(line: &[u8]) -> serde_json::Result<Item> {
        serde_json::from_slice(line)
    }

    /// Operator data. `None` for what is no setting: removals, and health, which is in the line of the instance.
    pub fn of_operator_data(op: RowOp) -> Option<Item> {
        match op {
            RowOp::Record { key, record, .. } => Item::of_record(key, record?),
            RowOp::Versioned {
                service,
                row,
                value: VersionedValue::Override(value),
                ..
            } => Some(Item::Override(OverrideItem {
                service: (&service).into(),
                ip: row.ip,
                port: row.port,
                cluster: row.cluster,
                weight: value.weight,
                enabled: value.enabled,
                metadata: value.metadata.clone(),
            })),
            _ => None,
        }
    }

    /// A setting of operators.
    pub fn of_record(key: RecordKey, record: Record) -> Option<Item> {
        Some(match (key, record) {
            (RecordKey::Namespace(id), Record::Namespace(settings)) => Item::Namespace(NamespaceItem {
                id,
                name: settings.name.clone(),
                description: settings.description.clone(),
            }),
            (RecordKey::Service(service), Record::Service(settings)) => Item::Service(ServiceItem {
                service: (&service).into(),
                protect_threshold: settings.protect_threshold,
                metadata: settings.metadata.clone(),
                selector: settings.selector.clone(),
                ephemeral: settings.is_ephemeral,
            }),
            (RecordKey::Cluster(service, cluster), Record::Cluster(settings)) => Item::Cluster(ClusterItem {
                service: (&service).into(),
                cluster,
                health_checker: settings.health_checker.clone(),
                check_port: settings.check_port,
                use_instance_port: settings.uses_instance_port,
                metadata: settings.metadata.clone(),
            }),
            (RecordKey::Quarantine(service, rows), Record::Quarantine(why)) => {
                Item::Quarantine(QuarantineItem {
                    service: (&service).into(),
                    ip: rows.ip,
                    port: rows.port,
                    cluster: rows.cluster,
                    until: why.until.map(|until| until.0),
                    reason: why.reason.clone(),
                })
            }
            (RecordKey::ListGuard(Guarded::Namespace(namespace)), Record::ListGuard(time)) => {
                Item::NamespaceGuard(NamespaceGuardItem {
                    namespace,
                    millis: time.0,
                })
            }
            (RecordKey::ListGuard(Guarded::Service(service)), Record::ListGuard(time)) => {
                Item::ServiceGuard(ServiceGuardItem {
                    service: (&service).into(),
                    millis: time.0,
                })
            }
            (RecordKey::Switch(name), Record::Switch(value)) => Item::Switch(SwitchItem { name, value }),
            // It is in the line of the instance.
            (RecordKey::Health(..), _) => return None,
            // The content is of another kind than the key. No wildcard: a new kind must have a line, or a reason for none.
            (
                RecordKey::Namespace(_)
                | RecordKey::Service(_)
                | RecordKey::Cluster(..)
                | RecordKey::Quarantine(..)
                | RecordKey::ListGuard(_)
                | RecordKey::Switch(_),
                _,
            ) => return None,
        })
    }

    /// The item in the form of the registry. The rules for names and metadata do not apply: a node may hold what no client could send
    /// it now, from a bridge or from an earlier release.
    ///
    /// # Errors
    /// The item is too large for a message between members, so no node has held it.
    pub fn known(self) -> Result<Known, AboveLimit> {
        let (key, record) = match self {
            Item::Instance(item) => return item.known(),
            Item::Configuration(item) => return Ok(Known::Configuration(Box::new((*item).into()))),
            Item::Override(item) => return item.known(),
            Item::Access(item) => return Ok(Known::Access(item)),
            Item::Webhook(item) => return Ok(Known::Webhook(item)),
            Item::TokenKeys(keys) => return Ok(Known::TokenKeys(keys)),
            Item::Site(item) => return Ok(Known::Site(item)),
            Item::Rollout(item) => return Ok(Known::Rollout(item)),
            Item::Secret(item) => return Ok(Known::Secret(item)),
            Item::Rule(item) => return Ok(Known::Rule(item)),
            Item::Proposal(item) => return Ok(Known::Proposal(item)),
            Item::Baseline(item) => {
                let (key, baseline, owner) = item.into_row();
                return Ok(Known::Baseline(key, baseline, Box::new(owner)));
            }
            Item::Fallback(item) => {
                let (key, rule) = item.into_row();
                return Ok(Known::Fallback(key, rule));
            }
            Item::Namespace(item) => item.record(),
            Item::Service(item) => item.record(),
            Item::Cluster(item) => item.record(),
            Item::Quarantine(item) => item.record(),
            Item::NamespaceGuard(item) => {
                let guarded = Guarded::Namespace(item.namespace);
                (RecordKey::ListGuard(guarded), guard(item.millis))
            }
            Item::ServiceGuard(item) => {
                let guarded = Guarded::Service(item.service.key());
                (RecordKey::ListGuard(guarded), guard(item.millis))
            }
            Item::Switch(item) => (RecordKey::Switch(item.name), Record::Switch(item.value)),
        };
        Limits::for_restore().check(Limit::RecordBytes, key.size() + record.size())?;
        Ok(Known::Record(key, record))
    }
}

/// Names a service.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct ServiceName {
    namespace: SmolStr,
    group: SmolStr,
    name: SmolStr,
}

impl From<&ServiceKey> for ServiceName {
    fn from(key: &ServiceKey) -> Self {
        ServiceName {
            namespace: key.namespace().into(),
            group: key.group().into(),
            name: key.name().into(),
        }
    }
}

impl ServiceName {
    fn key(&self) -> ServiceKey {
        ServiceKey::new(&self.namespace, &self.group, &self.name)
    }
}

/// See [`Item::Instance`].
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct InstanceItem {
    service: ServiceName,
    ip: SmolStr,
    port: u16,
    cluster: SmolStr,
    weight: f64,
    enabled: bool,
    healthy: bool,
    #[serde(with = "pairs")]
    metadata: Metadata,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    instance_id: Option<SmolStr>,
}

impl InstanceItem {
    fn known(self) -> Result<Known, AboveLimit> {
        let instance = Instance {
            ip: self.ip,
            port: self.port,
            cluster: self.cluster,
            weight: limits::bounded_weight(self.weight),
            enabled: self.enabled,
            healthy: self.healthy,
            metadata: self.metadata,
            instance_id: self.instance_id,
            is_persistent: true,
        };
        let service = self.service.key();
        Limits::for_restore().check(Limit::RowBytes, service.size() + instance.size())?;
        Ok(Known::Instance(service, instance))
    }
}

/// See [`Item::Override`].
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct OverrideItem {
    service: ServiceName,
    ip: SmolStr,
    port: u16,
    cluster: SmolStr,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    weight: Option<f64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    enabled: Option<bool>,
    #[serde(with = "pairs")]
    metadata: Metadata,
}

impl OverrideItem {
    fn known(self) -> Result<Known, AboveLimit> {
        let value = Override {
            weight: self.weight.map(limits::bounded_weight),
            enabled: self.enabled,
            metadata: self.metadata,
        };
        let (ip, port, cluster) = (self.ip, self.port, self.cluster);
        let (service, row) = (self.service.key(), RowKey { ip, port, cluster });
        let size = service.size() + row.size() + value.metadata.size();
        Limits::for_restore().check(Limit::RowBytes, size)?;
        Ok(Known::Override(service, row, value))
    }
}

/// See [`Item::Namespace`].
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct NamespaceItem {
    id: SmolStr,
    name: SmolStr,
    description: SmolStr,
}

impl NamespaceItem {
    fn record(self) -> (RecordKey, Record) {
        let (name, description) = (self.name, self.description);
        let settings = NamespaceSettings { name, description };
        (RecordKey::Namespace(self.id), Record::Namespace(settings.into()))
    }
}

/// See [`Item::Service`].
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ServiceItem {
    service: ServiceName,
    protect_threshold: f64,
    #[serde(with = "pairs")]
    metadata: Metadata,
    selector: SmolStr,
    ephemeral: bool,
}

impl ServiceItem {
    fn record(self) -> (RecordKey, Record) {
        let settings = ServiceSettings {
            protect_threshold: self.protect_threshold,
            metadata: self.metadata,
            selector: self.selector,
            is_ephemeral: self.ephemeral,
        };
        let key = RecordKey::Service(self.service.key());
        (key, Record::Service(settings.into()))
    }
}

/// See [`Item::Cluster`].
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ClusterItem {
    service: ServiceName,
    cluster: SmolStr,
    health_checker: SmolStr,
    check_port: u16,
    use_instance_port: bool,
    #[serde(with = "pairs")]
    metadata: Metadata,
}

impl ClusterItem {
    fn record(self) -> (RecordKey, Record) {
        let settings = ClusterSettings {
            health_checker: self.health_checker,
            check_port: self.check_port,
            uses_instance_port: self.use_instance_port,
            metadata: self.metadata,
        };
        let key = RecordKey::Cluster(self.service.key(), self.cluster);
        (key, Record::Cluster(settings.into()))
    }
}

/// See [`Item::Quarantine`].
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct QuarantineItem {
    service: ServiceName,
    ip: SmolStr,
    port: u16,
    /// `None` for all clusters.
    cluster: Option<SmolStr>,
    /// End in milliseconds since 1970; `None` when an operator must end the quarantine.
    until: Option<u64>,
    reason: SmolStr,
}

impl QuarantineItem {
    fn record(self) -> (RecordKey, Record) {
        let rows = HiddenRows {
            ip: self.ip,
            port: self.port,
            cluster: self.cluster,
        };
        let why = Quarantine {
            until: self.until.map(Millis),
            reason: self.reason,
        };
        let key = RecordKey::Quarantine(self.service.key(), rows);
        (key, Record::Quarantine(why.into()))
    }
}

/// See [`Item::NamespaceGuard`].
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct NamespaceGuardItem {
    namespace: SmolStr,
    millis: u64,
}

/// See [`Item::ServiceGuard`].
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ServiceGuardItem {
    service: ServiceName,
    millis: u64,
}

/// See [`Item::Switch`].
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SwitchItem {
    name: SmolStr,
    value: SmolStr,
}

fn guard(millis: u64) -> Record {
    Record::ListGuard(Millis(millis).min(GUARD_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(line: &str) -> String {
        match Item::from_line(line.as_bytes()) {
            Ok(item) => item.known().unwrap_err().to_string(),
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn what_a_bridge_or_an_earlier_release_has_stored_is_restored_as_it_is() {
        let (key, name) = (RecordKey::Namespace("r.d".into()), "R&D".into());
        let description = "x".repeat(300).into();
        let record = Record::Namespace(NamespaceSettings { name, description }.into());
        let item = Item::of_record(key.clone(), record.clone()).unwrap();
        assert_eq!(item.known(), Ok(Known::Record(key, record)));
        let service = ServiceKey::new("public", "G/1", "订单 a");
        let instance = Instance {
            cluster: "zone.a".into(),
            metadata: Metadata::from_pairs([("".into(), "v".repeat(70_000).into())]),
            is_persistent: true,
            ..Instance::at("10.0.0.1 ", 1)
        };
        let item = Item::of_instance(&service, instance.clone());
        assert_eq!(item.known(), Ok(Known::Instance(service, instance)));
    }

    #[test]
    fn a_wrong_line_is_refused_with_the_field_and_the_rule() {
        let huge = format!(
            r#"{{"switch":{{"name":"a","value":"{}"}}}}"#,
            "x".repeat(16 << 20)
        );
        assert!(refusal(&huge).contains("above the limit record_bytes"));
        assert!(refusal(r#"{"switch":{"name":"check"}}"#).contains("missing field `value`"));
        assert!(refusal(r#"{"switch":{"name":"a","value":"b","c":1}}"#).contains("unknown field `c`"));
        assert!(refusal(r#"{"lamp":{}}"#).contains("unknown variant `lamp`"));
    }
}
