//! The JSON that both transports and the snapshots share, and the meaning of the servers' error codes.

use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use serde::de::{self, DeserializeOwned, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::{Value as Json, json};
use smol_str::SmolStr;

use crate::error::{Error, Result, excerpt};
use crate::machine::Listing;
use crate::model::instance::{DEFAULT_CLUSTER, Instance};
use crate::model::list::InstanceList;
use crate::model::names::{DEFAULT_GROUP, ServiceName, is_host};

/// Most elements of an array in a response. An element of three bytes would otherwise take a hundred in memory.
const MAX_ELEMENTS: usize = 100_000;

/// An array of at most [`MAX_ELEMENTS`].
pub(crate) struct Bounded<T>(pub(crate) Vec<T>);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Bounded<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Elements<T>(PhantomData<T>);

        impl<'de, T: Deserialize<'de>> Visitor<'de> for Elements<T> {
            type Value = Bounded<T>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an array")
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut array: A) -> Result<Self::Value, A::Error> {
                let mut elements = Vec::new();
                while let Some(element) = array.next_element()? {
                    if elements.len() == MAX_ELEMENTS {
                        return Err(de::Error::custom(format!(
                            "an array has more than {MAX_ELEMENTS} elements"
                        )));
                    }
                    elements.push(element);
                }
                Ok(Bounded(elements))
            }
        }

        deserializer.deserialize_seq(Elements(PhantomData))
    }
}

/// A number, which Java also writes as a string, such as `"NaN"`.
#[derive(Clone, Copy)]
pub(crate) struct Number(pub(crate) f64);

impl<'de> Deserialize<'de> for Number {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Digits;

        impl Visitor<'_> for Digits {
            type Value = f64;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a number")
            }

            fn visit_f64<E>(self, number: f64) -> Result<f64, E> {
                Ok(number)
            }

            fn visit_i64<E>(self, number: i64) -> Result<f64, E> {
                Ok(number as f64)
            }

            fn visit_u64<E>(self, number: u64) -> Result<f64, E> {
                Ok(number as f64)
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<f64, E> {
                text.trim()
                    .parse()
                    .map_err(|_| E::invalid_value(de::Unexpected::Str(text), &self))
            }
        }

        deserializer.deserialize_any(Digits).map(Number)
    }
}

impl Number {
    /// The number as milliseconds, if it is positive.
    pub(crate) fn millis(self) -> Option<Duration> {
        (self.0 >= 1.0).then(|| Duration::from_millis(self.0 as u64))
    }

    /// The number as a TCP port.
    pub(crate) fn port(self) -> Option<u16> {
        (self.0.fract() == 0.0 && (0.0..=65535.0).contains(&self.0)).then_some(self.0 as u16)
    }
}

/// Entries sorted by key, without those that are null.
struct Metadata(Arc<[(SmolStr, SmolStr)]>);

impl<'de> Deserialize<'de> for Metadata {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Entries;

        impl<'de> Visitor<'de> for Entries {
            type Value = Metadata;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object with strings")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<Metadata, A::Error> {
                let mut entries = Vec::new();
                while let Some((key, value)) = object.next_entry::<SmolStr, Option<SmolStr>>()? {
                    entries.extend(value.map(|value| (key, value)));
                }
                entries.sort_unstable();
                entries.dedup_by(|a, b| a.0 == b.0);
                Ok(Metadata(entries.into()))
            }
        }

        deserializer.deserialize_map(Entries)
    }
}

/// An instance as servers list it.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Host {
    ip: Option<SmolStr>,
    port: Option<Number>,
    weight: Option<Number>,
    healthy: Option<bool>,
    enabled: Option<bool>,
    ephemeral: Option<bool>,
    cluster_name: Option<SmolStr>,
    instance_id: Option<Box<str>>,
    metadata: Option<Metadata>,
}

impl Host {
    /// `None` for an instance without a usable address, which Nacos accepts and lists.
    pub(crate) fn into_instance(self) -> Option<Instance> {
        Some(Instance {
            ip: self
                .ip
                .filter(|ip| is_host(ip.trim_start_matches('[').trim_end_matches(']')))?,
            port: self.port?.port()?,
            cluster: self
                .cluster_name
                .filter(|name| !name.is_empty())
                .unwrap_or(SmolStr::new_static(DEFAULT_CLUSTER)),
            weight: self.weight.map_or(1.0, |weight| weight.0),
            is_healthy: self.healthy.unwrap_or(true),
            is_enabled: self.enabled.unwrap_or(true),
            is_ephemeral: self.ephemeral.unwrap_or(true),
            metadata: self.metadata.map(|metadata| metadata.0).unwrap_or_default(),
            id: self.instance_id,
            is_id_chosen: false,
        })
    }
}

/// The list of a service. `hosts` is required, so that no error page passes for an empty list.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ServiceInfo {
    name: Option<SmolStr>,
    group_name: Option<SmolStr>,
    cache_millis: Option<Number>,
    last_ref_time: Option<Number>,
    reach_protection_threshold: Option<bool>,
    pub(crate) hosts: Bounded<Host>,
}

impl ServiceInfo {
    /// gRPC names group and service apart, HTTP and UDP as `group@@service`.
    pub(crate) fn service(&self) -> Option<ServiceName> {
        let name = self.name.as_deref()?;
        let group = self
            .group_name
            .as_deref()
            .filter(|group| !group.is_empty())
            .unwrap_or(DEFAULT_GROUP);
        Some(if name.contains("@@") {
            name.into()
        } else {
            ServiceName::new(group, name)
        })
    }

    pub(crate) fn into_listing(self) -> Listing {
        let (list, duplicates) =
            InstanceList::with_duplicates(self.hosts.0.into_iter().filter_map(Host::into_instance));
        Listing {
            list,
            duplicates,
            is_protected: self.reach_protection_threshold == Some(true),
            stamp: self.last_ref_time.map_or(0, |time| time.0 as u64),
            cache_time: self.cache_millis.and_then(Number::millis),
        }
    }
}

pub(crate) fn metadata_json(instance: &Instance) -> Json {
    instance.metadata_entries().collect()
}

pub(crate) fn instance_json(instance: &Instance) -> Json {
    let mut json = json!({
        "ip": instance.ip(),
        "port": instance.port(),
        "weight": instance.weight(),
        "healthy": instance.is_healthy(),
        "enabled": instance.is_enabled(),
        "ephemeral": instance.is_ephemeral(),
        "clusterName": instance.cluster(),
        "metadata": metadata_json(instance),
    });
    if instance.is_id_chosen {
        json["instanceId"] = instance.id().into();
    }
    json
}

pub(crate) fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T> {
    // One check of the whole text is faster than one of each string.
    let text = std::str::from_utf8(body).map_err(Error::bad_response)?;
    serde_json::from_str(text).map_err(Error::bad_response)
}

/// The error for an HTTP status or an error code of gRPC, which mostly agree.
pub(crate) fn error_of(code: i32, text: &str) -> Error {
    let message = excerpt(text);
    match code {
        // Servers have no code for it.
        _ if message.contains("Cas publish fail") => Error::Conflict,
        401 | 403 => Error::Denied { message },
        0 | 300 | 408 | 409 | 429 | 500 | 502..=599 => Error::Unavailable { code, message },
        _ => Error::Rejected { code, message },
    }
}
