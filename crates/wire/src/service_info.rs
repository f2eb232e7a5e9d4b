//! Writes lists of instances as JSON (`ServiceInfo` of the protocol). gRPC, pushes and HTTP have the same form.

use std::sync::Arc;

use rollcall_core::model::instance::KEY_ID_GENERATOR;
use rollcall_core::registry::{HostEncoder, HostTexts};
use rollcall_core::{ClusterFilter, Instance, Metadata, Millis, Selection, ServiceKey, ServiceView};

use crate::document::{Document, LONG, SHARED};
use crate::generation::Generation;
use crate::gzip::{Coding, Deflate};
use crate::json;

/// Writes an instance as an element of `hosts`. All answers have the same form.
#[derive(Clone, Copy, Debug)]
pub struct Host;

impl HostEncoder for Host {
    fn encode(&self, service: &ServiceKey, instance: &Instance, out: &mut Vec<u8>) {
        out.extend_from_slice(b"{\"instanceId\":");
        json::string(out, &instance.id(service));
        out.extend_from_slice(b",\"ip\":");
        json::string(out, &instance.ip);
        out.extend_from_slice(b",\"port\":");
        json::unsigned(out, u64::from(instance.port));
        out.extend_from_slice(b",\"weight\":");
        json::double(out, instance.weight);
        out.extend_from_slice(b",\"healthy\":");
        json::boolean(out, instance.healthy);
        out.extend_from_slice(b",\"enabled\":");
        json::boolean(out, instance.enabled);
        out.extend_from_slice(b",\"ephemeral\":");
        json::boolean(out, !instance.is_persistent);
        out.extend_from_slice(b",\"clusterName\":");
        json::string(out, &instance.cluster);
        out.extend_from_slice(b",\"serviceName\":");
        json::string(out, service.grouped_name());
        out.extend_from_slice(b",\"metadata\":");
        metadata(out, &instance.metadata);
        let times = instance.beat_times();
        out.extend_from_slice(b",\"instanceHeartBeatInterval\":");
        json::unsigned(out, times.interval.0);
        out.extend_from_slice(b",\"instanceHeartBeatTimeOut\":");
        json::unsigned(out, times.timeout.0);
        out.extend_from_slice(b",\"ipDeleteTimeout\":");
        json::unsigned(out, times.delete.0);
        // As recorded of Nacos 2.5.1, write `simple` if there are no metadata, or else the value in the metadata, if
        // there is one.
        if instance.metadata.is_empty() {
            out.extend_from_slice(b",\"instanceIdGenerator\":\"simple\"");
        } else if let Some(generator) = instance.metadata.get(KEY_ID_GENERATOR) {
            out.extend_from_slice(b",\"instanceIdGenerator\":");
            json::string(out, generator);
        }
        out.push(b'}');
    }
}

/// Writes one instance in the same form as in lists.
pub fn write_host(out: &mut Vec<u8>, service: &ServiceKey, instance: &Instance) {
    Host.encode(service, instance, out);
}

/// Writes metadata as an object.
pub fn metadata(out: &mut Vec<u8>, metadata: &Metadata) {
    out.push(b'{');
    for (at, (key, value)) in metadata.iter().enumerate() {
        if at > 0 {
            out.push(b',');
        }
        json::string(out, key);
        out.push(b':');
        json::string(out, value);
    }
    out.push(b'}');
}

/// The fields of a list without its hosts. Fields with `None` are left out.
#[derive(Clone, Copy, Debug)]
pub struct Header<'a> {
    /// Name, plain on gRPC, grouped on HTTP.
    pub name: Option<&'a str>,
    /// Group.
    pub group: Option<&'a str>,
    /// The clusters that the client asks for. The list repeats their text.
    pub clusters: Option<&'a ClusterFilter>,
    /// Time of the list.
    pub last_ref_time: Millis,
    /// Time for which clients may use the list before they ask again.
    pub cache: Millis,
    /// The form that the client reads.
    pub generation: Generation,
}

/// The capacity with which a document takes the list of `view` and the fields around it without growing, in bytes.
pub fn capacity_for(view: &ServiceView) -> usize {
    const AROUND: usize = 1 << 10;
    match view.text_size() {
        size @ ..SHARED => AROUND + size + size / 4,
        _ => AROUND,
    }
}

/// Selects from `view` and writes the list. A long list is written while the document is sent.
/// With [`Coding::Gzip`] a long list also gets the form of which [`crate::gzip::member`] makes a message.
pub fn write_view(
    out: &mut Document,
    header: Header<'_>,
    view: &Arc<ServiceView>,
    healthy_only: bool,
    coding: Coding,
) {
    let selection = Selection {
        clusters: header.clusters,
        healthy_only,
    };
    write_fields_before(out, header);
    let distinct = match header.generation {
        Generation::TwoDistinct => view.with_distinct_addresses(&selection),
        Generation::Two | Generation::Three => None,
    };
    let reach_protection = match distinct {
        // Only this reader has that view, so nobody would share its compression.
        Some(distinct) => write_hosts(out, &distinct, &selection),
        None => write_hosts_as(out, view, &selection, coding),
    };
    write_fields_after(out, header, reach_protection);
}

/// As [`write_hosts`], with the `coding` of [`write_view`].
#[inline]
pub fn write_hosts_as(
    out: &mut Document,
    view: &Arc<ServiceView>,
    selection: &Selection<'_>,
    coding: Coding,
) -> bool {
    let is_wanted = coding == Coding::Gzip && view.is_compressible();
    let written = is_wanted.then(|| write_compressed(out, view, selection));
    written
        .flatten()
        .unwrap_or_else(|| write_hosts(out, view, selection))
}

/// Writes nothing and returns `None` if the list has no compressed form.
fn write_compressed(out: &mut Document, view: &Arc<ServiceView>, selection: &Selection<'_>) -> Option<bool> {
    let compressed = view.compressed(selection, &Host, &Deflate)?;
    let (view, clusters, healthy_only) = (view.clone(), selection.clusters.cloned(), selection.healthy_only);
    let plain = std::iter::once_with(move || {
        let selection = Selection {
            clusters: clusters.as_ref(),
            healthy_only,
        };
        HostTexts::new(&view, &selection, Host)
    });
    out.append_compressed(compressed.hosts, plain.flatten());
    Some(compressed.reach_protection)
}

/// Selects from `view` and writes the elements of `hosts`, without brackets. Returns
/// [`Selected::reach_protection`](rollcall_core::registry::Selected::reach_protection).
pub fn write_hosts(out: &mut Document, view: &Arc<ServiceView>, selection: &Selection<'_>) -> bool {
    if view.text_size() < LONG {
        let encoded = view.encoded(selection, &Host);
        out.append_shared(encoded.hosts);
        return encoded.reach_protection;
    }
    let texts = HostTexts::new(view, selection, Host);
    let reach_protection = texts.reach_protection();
    out.append_later(Some(texts.n_bytes()), texts);
    reach_protection
}

/// Writes the list for a push over UDP. As in Nacos 2.5.1, `reachProtectionThreshold` is always false in such a list.
pub fn write_unprotected(out: &mut Vec<u8>, header: Header<'_>, view: &ServiceView) {
    let selection = Selection {
        clusters: header.clusters,
        healthy_only: false,
    };
    write_fields_before(out, header);
    out.extend_from_slice(&view.encoded(&selection, &Host).hosts);
    write_fields_after(out, header, false);
}

/// Writes a list without hosts.
pub fn write_empty(out: &mut Vec<u8>, header: Header<'_>) {
    write_fields_before(out, header);
    write_fields_after(out, header, false);
}

/// Writes the list up to the bracket before its hosts.
fn write_fields_before(out: &mut Vec<u8>, header: Header<'_>) {
    out.push(b'{');
    for (field, value) in [
        (&b"\"name\":"[..], header.name),
        (b"\"groupName\":", header.group),
        (b"\"clusters\":", header.clusters.map(ClusterFilter::as_str)),
    ] {
        if let Some(value) = value {
            out.extend_from_slice(field);
            json::string(out, value);
            out.push(b',');
        }
    }
    out.extend_from_slice(b"\"cacheMillis\":");
    json::unsigned(out, header.cache.0);
    out.extend_from_slice(b",\"hosts\":[");
}

/// Writes the rest of the list, from the bracket after its hosts.
fn write_fields_after(out: &mut Vec<u8>, header: Header<'_>, reach_protection: bool) {
    out.extend_from_slice(b"],\"lastRefTime\":");
    json::unsigned(out, header.last_ref_time.0);
    out.extend_from_slice(match header.generation {
        Generation::Two | Generation::TwoDistinct => {
            b",\"checksum\":\"\",\"allIPs\":false,\"reachProtectionThreshold\":"
        }
        Generation::Three => b",\"checksum\":\"\",\"allIps\":false,\"reachProtectionThreshold\":",
    });
    json::boolean(out, reach_protection);
    out.extend_from_slice(b",\"valid\":true}");
}

#[cfg(test)]
mod tests {
    use super::*;

    fn host(instance: &Instance) -> String {
        let mut out = Vec::new();
        Host.encode(&ServiceKey::new("", "", "s"), instance, &mut out);
        String::from_utf8(out).unwrap_or_default()
    }

    #[test]
    fn a_host_has_the_recorded_fields_in_order() {
        assert_eq!(
            host(&Instance::at("10.0.0.1", 80)),
            r#"{"instanceId":"10.0.0.1#80#DEFAULT#DEFAULT_GROUP@@s","ip":"10.0.0.1","port":80,"weight":1.0,"healthy":true,"enabled":true,"ephemeral":true,"clusterName":"DEFAULT","serviceName":"DEFAULT_GROUP@@s","metadata":{},"instanceHeartBeatInterval":5000,"instanceHeartBeatTimeOut":15000,"ipDeleteTimeout":30000,"instanceIdGenerator":"simple"}"#
        );
    }

    #[test]
    fn the_id_generator_is_left_out_beside_other_metadata() {
        let mut instance = Instance::at("10.0.0.1", 80);
        instance.metadata = Metadata::from_pairs([("a".into(), "b".into())]);
        assert!(host(&instance).ends_with(r#""metadata":{"a":"b"},"instanceHeartBeatInterval":5000,"instanceHeartBeatTimeOut":15000,"ipDeleteTimeout":30000}"#));
        instance.metadata = Metadata::from_pairs([(KEY_ID_GENERATOR.into(), "snowflake".into())]);
        assert!(host(&instance).ends_with(r#","instanceIdGenerator":"snowflake"}"#));
    }

    #[test]
    fn a_list_echoes_its_header() {
        let mut out = Vec::new();
        let header = Header {
            name: Some("s"),
            group: Some("g"),
            clusters: Some(&"c1,c2".into()),
            last_ref_time: Millis(17),
            cache: Millis(10_000),
            generation: Generation::Two,
        };
        write_empty(&mut out, header);
        write_empty(
            &mut out,
            Header {
                name: None,
                clusters: None,
                generation: Generation::Three,
                ..header
            },
        );
        assert_eq!(
            String::from_utf8(out).unwrap_or_default(),
            concat!(
                r#"{"name":"s","groupName":"g","clusters":"c1,c2","cacheMillis":10000,"hosts":[],"lastRefTime":17,"#,
                r#""checksum":"","allIPs":false,"reachProtectionThreshold":false,"valid":true}"#,
                r#"{"groupName":"g","cacheMillis":10000,"hosts":[],"lastRefTime":17,"#,
                r#""checksum":"","allIps":false,"reachProtectionThreshold":false,"valid":true}"#,
            )
        );
    }
}
