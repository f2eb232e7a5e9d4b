//! Rules for names, addresses and metadata, and the texts that clients read when a value breaks a rule.
//!
//! The texts are part of the protocol. Lengths count UTF-16 units, as Nacos does.

use std::net::{Ipv4Addr, Ipv6Addr};

use smol_str::SmolStr;

use crate::limit_table::Limit;
use crate::model::instance::{BeatTimes, Instance};
use crate::model::metadata::Metadata;

/// Longest namespace id.
pub const MAX_NAMESPACE: usize = 64;
/// Longest name of a namespace.
pub const MAX_NAMESPACE_NAME: usize = 256;
/// Longest description of a namespace.
pub const MAX_NAMESPACE_DESC: usize = 256;
/// Longest service name.
pub const MAX_SERVICE: usize = 512;
/// Longest group.
pub const MAX_GROUP: usize = 128;
/// Longest data id of a configuration.
pub(crate) const MAX_DATA_ID: usize = 256;
/// Longest cluster name.
pub(crate) const MAX_CLUSTER: usize = 64;
/// Longest address or host name.
pub(crate) const MAX_IP: usize = 128;
/// Largest sum of the lengths of all metadata keys and values, unless configured.
pub const MAX_METADATA: usize = 1024;
/// Name of the parameter in errors about metadata.
const METADATA: &str = "Metadata";
/// Longest text that a client says about itself, such as its version, in bytes. The rest is cut off.
pub const MAX_CLIENT_NAME: usize = 256;
/// Largest weight.
pub const MAX_WEIGHT: f64 = 10_000.0;

/// A parameter that breaks a rule. Clients get the display text.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Violation {
    /// The value is longer than the limit.
    #[error("Param '{param}' is illegal, the param length should not exceed {max}.")]
    TooLong {
        /// Name of the parameter as clients know it.
        param: &'static str,
        /// The limit.
        max: usize,
    },
    /// The value holds a character that its pattern excludes.
    #[error("Param '{param}' is illegal, illegal characters should not appear in the param.")]
    IllegalCharacter {
        /// Name of the parameter as clients know it.
        param: &'static str,
    },
    /// The port is not a number from 0 to 65535.
    #[error("Param 'port' is illegal, the value should be between 0 and 65535.")]
    Port,
    /// The text can be neither an IP address nor a host name.
    #[error("Param 'ip' is illegal, {0:?} is neither an IP address nor a host name.")]
    Address(SmolStr),
    /// A required part of a name is blank.
    #[error("Param '{param}' is illegal, {param} is blank")]
    Blank {
        /// Name of the parameter as clients know it.
        param: &'static str,
    },
}

impl Violation {
    /// The characters that the parameter allows, if it has another one. The display text is that of Nacos, which does not
    /// name them.
    pub fn allowed_characters(&self) -> Option<&'static str> {
        match self {
            Violation::IllegalCharacter {
                param: "dataId" | "group",
            } => Some("A-Z a-z 0-9 - _ . :"),
            Violation::IllegalCharacter {
                param: "namespaceId/tenant" | "cluster",
            } => Some("A-Z a-z 0-9 - _"),
            _ => None,
        }
    }

    /// The row of the table of limits that the value is above.
    pub fn limit(&self) -> Option<Limit> {
        match self {
            Violation::TooLong { param: METADATA, .. } => Some(Limit::Metadata),
            Violation::TooLong { .. } => Some(Limit::Name),
            Violation::IllegalCharacter { .. }
            | Violation::Port
            | Violation::Address(_)
            | Violation::Blank { .. } => None,
        }
    }
}

fn units(text: &str) -> usize {
    if text.is_ascii() {
        text.len()
    } else {
        text.encode_utf16().count()
    }
}

fn check(
    param: &'static str,
    text: &str,
    max: usize,
    is_legal: impl Fn(&str) -> bool,
) -> Result<(), Violation> {
    if text.trim().is_empty() {
        return Ok(());
    }
    if units(text) > max {
        return Err(Violation::TooLong { param, max });
    }
    if is_legal(text) {
        Ok(())
    } else {
        Err(Violation::IllegalCharacter { param })
    }
}

fn is_cjk(c: char) -> bool {
    ('\u{4E00}'..='\u{9FA5}').contains(&c)
}

/// A blank or a control character. These include the white space of a Java pattern's `\s`.
fn is_blank_or_control(c: char) -> bool {
    c == ' ' || c.is_control()
}

/// Checks a namespace id: letters, digits, `_` and `-`. Blanks around the id do not count.
///
/// # Errors
/// [`Violation`] with the text that clients read. A blank value passes, here and in every check below.
pub fn check_namespace(text: &str) -> Result<(), Violation> {
    check("namespaceId/tenant", text.trim(), MAX_NAMESPACE, |t| {
        t.bytes()
            .all(|b| b.is_ascii_alphanumeric() || b == b'_' || b == b'-')
    })
}

/// Checks the display name of a namespace: none of `@#$%^&*`, no control character.
///
/// # Errors
/// [`Violation`] with the text that clients read.
pub fn check_namespace_name(text: &str) -> Result<(), Violation> {
    check("namespaceShowName", text, MAX_NAMESPACE_NAME, |t| {
        !t.contains(|c: char| "@#$%^&*".contains(c) || c.is_control())
    })
}

/// Checks the description of a namespace.
///
/// # Errors
/// [`Violation`] with the text that clients read.
pub fn check_namespace_desc(text: &str) -> Result<(), Violation> {
    check("namespaceDesc", text, MAX_NAMESPACE_DESC, |_| true)
}

/// Checks a plain service name: no leading `@`, no control character, and after the first character no `@@`, no CJK
/// ideograph, no blank.
///
/// # Errors
/// [`Violation`] with the text that clients read.
pub fn check_service_name(text: &str) -> Result<(), Violation> {
    check("serviceName", text, MAX_SERVICE, |t| {
        let mut chars = t.chars();
        let first_is_at = chars.next() == Some('@');
        let rest = chars.as_str();
        !first_is_at
            && !t.contains(char::is_control)
            && !rest.contains("@@")
            && !rest.contains(|c| is_cjk(c) || is_blank_or_control(c))
    })
}

fn is_key_part(text: &str) -> bool {
    text.bytes()
        .all(|b| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_' | b':' | b'.'))
}

/// Checks a group: letters, digits and `-_:.`.
///
/// # Errors
/// [`Violation`] with the text that clients read.
pub fn check_group(text: &str) -> Result<(), Violation> {
    check("group", text, MAX_GROUP, is_key_part)
}

/// Checks the data id of a configuration: letters, digits and `-_:.`.
///
/// # Errors
/// [`Violation`] with the text that clients read.
pub fn check_data_id(text: &str) -> Result<(), Violation> {
    check("dataId", text, MAX_DATA_ID, is_key_part)
}

/// Checks a comma-separated list of cluster names: letters, digits, `-` and `_`.
///
/// # Errors
/// [`Violation`] with the text that clients read.
pub fn check_clusters(text: &str) -> Result<(), Violation> {
    text.split(',').try_for_each(check_cluster)
}

/// Checks one cluster name: letters, digits, `-` and `_`.
///
/// # Errors
/// [`Violation`] with the text that clients read.
pub fn check_cluster(text: &str) -> Result<(), Violation> {
    check("cluster", text, MAX_CLUSTER, |t| {
        t.bytes()
            .all(|b| b.is_ascii_alphanumeric() || b == b'-' || b == b'_')
    })
}

/// Checks an address: no CJK ideograph, no blank, no control character. Host names and IPv6 pass.
///
/// # Errors
/// [`Violation`] with the text that clients read.
pub fn check_ip(text: &str) -> Result<(), Violation> {
    check("ip", text, MAX_IP, |t| {
        !t.contains(|c| is_cjk(c) || is_blank_or_control(c))
    })
}

/// Checks that an address can be called: IPv4, IPv6 with or without brackets and zone, or a host name. Registrations take
/// any text that passes [`check_ip`], as in Nacos.
///
/// # Errors
/// [`Violation::Address`]. A blank value passes.
pub fn check_address(text: &str) -> Result<(), Violation> {
    let text = text.trim();
    let in_brackets = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
    let may_be = match in_brackets {
        Some(ip) => is_ipv6(ip),
        None => text.parse::<Ipv4Addr>().is_ok() || text.is_empty() || is_ipv6(text) || may_be_host(text),
    };
    match may_be {
        true => Ok(()),
        false => Err(Violation::Address(text.into())),
    }
}

fn is_ipv6(text: &str) -> bool {
    let (ip, zone) = text.split_once('%').unwrap_or((text, "0"));
    ip.parse::<Ipv6Addr>().is_ok() && !zone.is_empty()
}

/// Accepts all host names in use, also with `_` or with letters of any language. The last part of a name is no number.
fn may_be_host(text: &str) -> bool {
    let name = text.strip_suffix('.').unwrap_or(text);
    let is_part = |part: &str| {
        let is_legal = |c: char| c.is_alphanumeric() || c == '-' || c == '_';
        !part.is_empty() && part.chars().all(is_legal)
    };
    let ends_in_number = name
        .rsplit_once('.')
        .is_some_and(|(_, last)| last.bytes().all(|byte| byte.is_ascii_digit()));
    name.split('.').all(is_part) && !ends_in_number
}

/// The start of a text that a client says about itself, at most [`MAX_CLIENT_NAME`] bytes.
pub fn clipped(text: &str) -> &str {
    text.get(..text.floor_char_boundary(MAX_CLIENT_NAME))
        .unwrap_or_default()
}

/// Reads a port.
///
/// # Errors
/// [`Violation::Port`] unless the value is 0 to 65535.
pub fn check_port(value: i64) -> Result<u16, Violation> {
    u16::try_from(value).map_err(|_| Violation::Port)
}

/// Checks the total length of metadata against `max`, in UTF-16 units of all non-blank keys and values.
///
/// # Errors
/// [`Violation::TooLong`].
pub fn check_metadata(metadata: &Metadata, max: usize) -> Result<(), Violation> {
    if metadata_length(metadata) > max {
        Err(metadata_too_long(max))
    } else {
        Ok(())
    }
}

/// The length that [`check_metadata`] compares with the limit.
pub fn metadata_length(metadata: &Metadata) -> usize {
    let text_len = |t: &str| if t.trim().is_empty() { 0 } else { units(t) };
    metadata.iter().map(|(k, v)| text_len(k) + text_len(v)).sum()
}

/// The error of [`check_metadata`] for metadata with more than `max` units.
pub fn metadata_too_long(max: usize) -> Violation {
    Violation::TooLong { param: METADATA, max }
}

/// An instance that breaks a rule.
#[derive(Clone, PartialEq, Debug, thiserror::Error)]
pub enum InstanceFault {
    /// The beat interval is longer than a timeout.
    #[error("Instance 'heart beat interval' must less than 'heart beat timeout' and 'ip delete timeout'.")]
    BeatTimes,
    /// The cluster holds a character other than letters, digits and `-`.
    #[error("Instance 'clusterName' should be characters with only 0-9a-zA-Z-. (current: {0})")]
    Cluster(String),
    /// The weight is outside 0 to 10000, or not a number.
    #[error("instance format invalid: The weights range from 0.0 to 10000.0")]
    Weight,
}

/// Checks beat times and cluster name of a single registration.
///
/// # Errors
/// [`InstanceFault`].
pub fn check_instance(instance: &Instance) -> Result<(), InstanceFault> {
    let BeatTimes {
        interval,
        timeout,
        delete,
    } = instance.beat_times();
    if timeout < interval || delete < interval {
        return Err(InstanceFault::BeatTimes);
    }
    if !instance
        .cluster
        .bytes()
        .all(|b| b.is_ascii_alphanumeric() || b == b'-')
    {
        return Err(InstanceFault::Cluster(instance.cluster.to_string()));
    }
    Ok(())
}

/// Checks a weight from an HTTP request. Refuses `NaN`.
///
/// # Errors
/// [`InstanceFault::Weight`].
pub fn check_weight(weight: f64) -> Result<(), InstanceFault> {
    if (0.0..=MAX_WEIGHT).contains(&weight) {
        Ok(())
    } else {
        Err(InstanceFault::Weight)
    }
}

/// The nearest weight from 0 to [`MAX_WEIGHT`]. For sources in which Nacos refuses no weight, such as gRPC.
pub fn bounded_weight(weight: f64) -> f64 {
    match weight.is_nan() {
        true => 0.0,
        false => weight.clamp(0.0, MAX_WEIGHT),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn service_names_follow_the_recorded_pattern() {
        for good in [
            "a",
            "a.b-c_d",
            "a/b",
            "a:b",
            "a,b",
            "a#b",
            "a@b",
            "providers:x.Y::",
            "{{1}}",
            "pay‐core",
        ] {
            assert_eq!(check_service_name(good), Ok(()), "{good}");
        }
        for bad in ["a b", "@a", "a@@b", "x中", "a\tb", "a\0", "\u{1}a", "a\u{7f}b"] {
            assert!(check_service_name(bad).is_err(), "{bad}");
        }
        assert_eq!(check_service_name(&"x".repeat(512)), Ok(()));
        assert_eq!(
            check_service_name(&"x".repeat(513)).map_err(|e| e.to_string()),
            Err("Param 'serviceName' is illegal, the param length should not exceed 512.".into())
        );
    }

    #[test]
    fn groups_clusters_and_addresses_follow_theirs() {
        assert!(check_group("a.b-c_d:e").is_ok() && check_group("a/b").is_err());
        assert!(check_clusters("c1,c_2,").is_ok() && check_clusters("c1,c 2").is_err());
        assert!(check_cluster("c1,c2").is_err());
        assert!(check_ip("fe80::1").is_ok() && check_ip("<script>").is_ok() && check_ip("a b").is_err());
        assert!(check_ip("a\0").is_err() && check_namespace_name("a\u{1b}b").is_err());
        assert!(check_namespace("a-b_c").is_ok() && check_namespace("a.b").is_err());
    }

    #[test]
    fn an_address_that_can_be_called_is_an_ip_address_or_a_host_name() {
        for good in [
            "10.0.0.1",
            "::1",
            "[fe80::1]",
            "fe80:0:0:0:0:0:0:1%eth0",
            "localhost",
            "a.b.c.d",
            "Order-1.shop_2.svc.cluster.local.",
            "bücher.example",
            "4711",
            "",
        ] {
            assert_eq!(check_address(good), Ok(()), "{good}");
        }
        for bad in [
            "999.1.1.1",
            "10.0.0.1:80",
            "127.1.0",
            "1.2.3.4.5",
            "1.2.3.4.",
            "a..b",
            "[10.0.0.1]",
            "::1%",
            "http://a",
            "<script>",
            ".",
        ] {
            let text = format!("Param 'ip' is illegal, {bad:?} is neither an IP address nor a host name.");
            assert_eq!(check_address(bad).map_err(|e| e.to_string()), Err(text));
        }
    }

    #[test]
    fn a_long_text_about_a_client_is_cut_between_two_characters() {
        assert_eq!(clipped("Nacos-Java-Client:v2.5.1"), "Nacos-Java-Client:v2.5.1");
        assert_eq!(clipped(&"中".repeat(100)), "中".repeat(85));
    }

    #[test]
    fn weights_outside_the_range_and_nan_are_refused() {
        assert!(check_weight(0.0).is_ok() && check_weight(10_000.0).is_ok());
        assert!(
            check_weight(-1.0).is_err() && check_weight(10_000.1).is_err() && check_weight(f64::NAN).is_err()
        );
    }
}
