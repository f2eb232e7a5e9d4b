//! What the admin API of Nacos says, in the types of this cluster.

use std::collections::BTreeMap;

use rollcall_consensus::parts::configurations::Attributes;
use rollcall_core::registry::{ClusterSettings, Record, RecordKey, ServiceSettings};
use rollcall_core::{Instance, Metadata, ServiceKey};
use rollcall_outbound::nacos;
use smol_str::{SmolStr, ToSmolStr};

pub(super) fn attributes(found: &nacos::Configuration) -> Attributes {
    let text = |text: &Option<String>| text.as_deref().map(SmolStr::new);
    Attributes {
        kind: text(&found.r#type),
        // The store keeps these two unless they are given.
        app: Some(text(&found.app_name).unwrap_or_default()),
        tags: Some(text(&found.config_tags).unwrap_or_default()),
        description: text(&found.desc),
        purpose: text(&found.r#use),
        effect: text(&found.effect),
        schema: text(&found.schema),
        encrypted_key: text(&found.encrypted_data_key),
    }
}

fn metadata(pairs: &BTreeMap<String, String>) -> Metadata {
    Metadata::from_pairs(pairs.iter().map(|(key, value)| (key.into(), value.into())))
}

pub(super) fn instance(found: &nacos::Instance) -> Instance {
    Instance {
        cluster: found.cluster.as_str().into(),
        weight: found.weight,
        enabled: found.enabled,
        healthy: found.healthy,
        metadata: metadata(&found.metadata),
        is_persistent: !found.ephemeral,
        ..Instance::at(&found.ip, found.port)
    }
}

/// The settings of a service and its clusters that are not the defaults. A record keeps an empty service listed.
pub(super) fn records(
    key: &ServiceKey,
    service: &nacos::Service,
    is_ephemeral: bool,
) -> Vec<(RecordKey, Record)> {
    let mut records = Vec::new();
    if service.protect_threshold > 0.0 || !service.metadata.is_empty() || service.selector.is_some() {
        let settings = ServiceSettings {
            // By its digits, so that 0.3 stays 0.3.
            protect_threshold: service.protect_threshold.to_string().parse().unwrap_or_default(),
            metadata: metadata(&service.metadata),
            selector: service
                .selector
                .as_ref()
                .map(ToSmolStr::to_smolstr)
                .unwrap_or_default(),
            is_ephemeral,
        };
        records.push((RecordKey::Service(key.clone()), Record::Service(settings.into())));
    }
    for cluster in &service.clusters {
        if cluster.health_checker["type"] == "TCP"
            && cluster.uses_instance_port
            && cluster.metadata.is_empty()
        {
            continue;
        }
        let mut checker = cluster.health_checker.clone();
        // The check of MySQL needs no login here, and everybody who reads the service would see it.
        if let Some(fields) = checker.as_object_mut() {
            fields.retain(|name, _| name != "user" && name != "pwd");
        }
        let settings = ClusterSettings {
            health_checker: checker.to_smolstr(),
            check_port: u16::try_from(cluster.check_port).unwrap_or_default(),
            uses_instance_port: cluster.uses_instance_port,
            metadata: metadata(&cluster.metadata),
        };
        records.push((
            RecordKey::Cluster(key.clone(), cluster.name.as_str().into()),
            Record::Cluster(settings.into()),
        ));
    }
    records
}
