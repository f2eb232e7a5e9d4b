//! The keys for the members of a cluster.

use std::sync::Arc;

use rollcall_core::Millis;
use rollcall_core::member_ranking::Mapper;
use rollcall_distro::MAX_MEMBERS;

use crate::error::ValueError;
use crate::keys::topic::topic;
use crate::tls;
use crate::values::{any_list, any_text, count, positive_time, truth};

topic! {
    "Members";
    advertise: String = optional "bind:port", "host:port", any_text,
        "address under which other members and clients reach this node. With `member_dns` and `bind = \"0.0.0.0\"` the \
         node finds the address of this machine that the name has";
    members: Vec<String> = optional "none", "list of host:port", any_list,
        "all members, this node included. A member without a port has the main port of this node";
    member_file: String = optional "none", "path", any_text,
        "file with the members, instead of `members`, in the form of `cluster.conf`: one member a line, or several \
         separated by commas. The node reads changes while it runs";
    address_server: String = optional "none", "URL", address_server,
        "server that returns the members, instead of `members`: `http://host:port/path`, with responses in the form of \
         `cluster.conf`. With `https` its certificate must be one that this machine trusts. `SSL_CERT_FILE` names a file \
         with other certificates";
    address_server_interval: Millis = value "5s", "time", positive_time,
        "time between two requests to the address server";
    member_dns: String = optional "none", "host or host:port", any_text,
        "DNS name with the addresses of all members, instead of `members`. The port of the members is the port given \
         here, or the main port of this node";
    expected_members: usize = optional "none", "number", count(1, MAX_MEMBERS as u64),
        "size of the cluster, 1 to 256. Empty nodes [create a store](../operate/members.md#who-belongs-to-the-store) only when a \
         majority of this number answers. With `member_dns` or `address_server`, an empty node does not start without it, and \
         it is the number of members that vote";
    peer_addresses: Vec<String> = optional "none", "list of member=host:port", any_list,
        "peer ports at other places than `peer_port` says, for relays between members";
    cluster_name: String = value "rollcall", "text", cluster_name, "name of the cluster, the same at all members";
    mapper: Arc<dyn Mapper> = value "modulo", "modulo or rendezvous", mapper,
        "rule that selects the owner of a service of HTTP clients, the same at all members. When the member list changes, \
         `rendezvous` moves only the services of the member that comes or goes; `modulo` moves most services";
    cluster_secret: String = secret "none", "text", any_text,
        "secret of the cluster, the same at all members. Required with several members, unless `bind` is a loopback \
         address, members must present certificates, or `trust_listed_members` is set. Has at least 16 characters, 8 of \
         them different, unless `bind` is a loopback address";
    cluster_secret_file: String = optional "none", "path", any_text,
        "file with the secret of the cluster, instead of `cluster_secret`. Other users of the machine see flags, but not \
         the file";
    second_cluster_secret: String = secret "none", "text", any_text,
        "secret that is accepted too, while the members [change to another one](../operate/tls.md#change-the-cluster-secret). \
         `no-secret` accepts members that have none";
    second_cluster_secret_file: String = optional "none", "path", tls::path, "file with that secret";
    trust_listed_members: bool = value "false", "true or false", truth,
        "without `cluster_secret`, accept the members of the list at private addresses, and nobody else. Whoever can take \
         the address of a member can then read and change all data, so use this only in a network that belongs to the \
         cluster. With logins, a published sample counts as no secret";
}

fn address_server(text: &str) -> Result<String, ValueError> {
    match text
        .strip_prefix("http://")
        .or_else(|| text.strip_prefix("https://"))
    {
        Some(rest) if !rest.is_empty() && !rest.starts_with('/') && !rest.contains(char::is_whitespace) => {
            Ok(text.to_owned())
        }
        _ => Err(ValueError::Malformed(
            text.into(),
            "address of a server",
            "http://host:port/path, or https",
        )),
    }
}

fn cluster_name(text: &str) -> Result<String, ValueError> {
    match text.len() {
        1..=256 => Ok(text.to_owned()),
        length => Err(ValueError::NameLength(length)),
    }
}

fn mapper(text: &str) -> Result<Arc<dyn Mapper>, ValueError> {
    rollcall_core::member_ranking::mapper(text)
        .ok_or_else(|| ValueError::Neither(text.into(), "modulo", "rendezvous"))
}
