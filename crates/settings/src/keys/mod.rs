//! All keys of the settings: name, unit, default, description, and the function that reads the text.

use std::net::IpAddr;

use rollcall_core::{Limit, Millis};
use rollcall_distro::COPY_LIFE;
use rollcall_domain::configs::syntax::Modes;
use rollcall_platform::ip_network::Network;
use rollcall_platform::log::timestamps::time_zone;

use crate::draft::Draft;
use crate::error::{ConfigError, ValueError};
use crate::features::FORWARD_TIMEOUT;
use crate::log_format::LogFormat;
use crate::values::{
    any_list, any_text, duration, events_size, filled, is_one_machine, list, log_filter, memory, number,
    port, positive_time, retention, size, time, truth,
};
use crate::{auth, dns, providers, secret_slips, tls, webhooks};

pub use crate::setting::{Setting, is_secret};

/// Start of the names of all environment variables.
pub const PREFIX: &str = "ROLLCALL_";

/// Longest time between two copies on disk. Nodes do not use a copy older than [`COPY_LIFE`]. With half of that time,
/// there is always a copy that is young enough.
const COPY_PERIOD_MAX: Millis = Millis(COPY_LIFE.0 / 2);

/// One key.
pub struct Key {
    /// Name in the file. The environment variable has the prefix `ROLLCALL_` and capitals; the flag has dashes.
    pub name: &'static str,
    /// Unit or form of the value.
    pub unit: &'static str,
    /// Default; as words if it depends on other keys.
    pub default: &'static str,
    /// Description.
    pub help: &'static str,
    pub(super) set: fn(&mut Draft, &str) -> Result<(), ValueError>,
}

impl Key {
    /// The key with this name.
    pub fn named(name: &str) -> Option<&'static Key> {
        KEYS.iter().find(|key| key.name == name)
    }

    /// The name of its flag, without the leading dashes.
    pub fn flag(&self) -> String {
        self.name.replace('_', "-")
    }

    /// The name of its environment variable.
    pub fn variable(&self) -> String {
        format!("{}{}", PREFIX, self.name.to_uppercase())
    }
}

impl Draft {
    /// Takes over one setting.
    ///
    /// # Errors
    /// The key is unknown, or its text breaks its rule.
    pub fn set(&mut self, setting: &Setting) -> Result<(), ConfigError> {
        let error = |rule: String| ConfigError::new(&setting.key, &setting.source_name, rule);
        let key = Key::named(&setting.key).ok_or_else(|| error("there is no such key".into()))?;
        if let Some(flag) = secret_slips::swallowed_flag(&setting.text) {
            return Err(error(format!(
                "lacks its value, or has the flag {flag} inside it"
            )));
        }
        (key.set)(self, setting.text.trim()).map_err(|rule| error(rule.to_string()))?;
        self.given.retain(|given| given.key != key.name);
        self.given.push(setting.clone());
        Ok(())
    }
}

fn own_address(text: &str) -> Result<IpAddr, ValueError> {
    match text.parse::<IpAddr>().map(|ip| ip.to_canonical()) {
        Ok(ip) if ip.is_unspecified() || is_one_machine(ip) => Ok(ip),
        Ok(_) => Err(ValueError::NotOneMachine(
            text.into(),
            "an address of this one, or 0.0.0.0 for all",
        )),
        Err(_) => Err(ValueError::NoIpAddress(text.into())),
    }
}

macro_rules! keys {
    (
        $($field:ident, $unit:literal, $default:literal, $help:literal, $read:expr;)*
        @limits $($limit:ident, $limit_default:literal;)*
    ) => {
        /// All keys, in the order of the documentation.
        pub const KEYS: &[Key] = &[$(Key {
            name: stringify!($field),
            unit: $unit,
            default: $default,
            help: $help,
            set: |draft, text| {
                draft.$field = Some($read(text)?);
                Ok(())
            },
        },)* $(Key {
            name: rollcall_core::limit_table::LIMITS[Limit::$limit as usize].name,
            unit: rollcall_core::limit_table::LIMITS[Limit::$limit as usize].unit,
            default: $limit_default,
            help: rollcall_core::limit_table::LIMITS[Limit::$limit as usize].help,
            set: |draft, text| {
                let value = number(text, 0, 1 << 40)? as usize;
                draft.limits.push((Limit::$limit, value));
                Ok(())
            },
        },)*];
    };
}

keys! {
    bind, "IP address", "127.0.0.1", "address that all ports listen on", own_address;
    port, "port", "8848", "main port, for HTTP and for gRPC. 0 takes free ports, and prints them as a line of JSON",
        |text: &str| number(text, 0, 65_535).map(|port| port as u16);
    grpc_port, "port", "port + 1000", "gRPC port for clients. SDKs expect this port 1000 above `port`", port;
    peer_port, "port", "port + 1001",
        "port for the other members. All members need the same distance between `port` and `peer_port`",
        port;
    udp_port, "port", "0", "UDP port for pushes to 1.x clients and for their acknowledgements. 0 takes any free port",
        |text: &str| number(text, 0, 65_535).map(|port| port as u16);
    console, "true or false", "true", "serve the web console at the context path, and on `console_port`", truth;
    console_port, "port", "0",
        "port with only the web console, the native API and the paths `/v3/console`, as in Nacos 3. 0 for none",
        |text: &str| number(text, 0, 65_535).map(|port| port as u16);
    console_context_path, "path", "/", "path before all paths on `console_port`. `/` for none", context_path;
    dns_port, "port", "none", "port for DNS queries, over UDP and TCP. 0 takes a free one, and prints it as `port` 0 does",
        dns::port;
    dns_bind, "IP address", "as bind", "address that `dns_port` listens on", own_address;
    dns_zone, "DNS name", "nacos", "zone in which services have their names", dns::zone;
    dns_namespace, "text", "public", "namespace of the DNS names that have none", dns::namespace;
    dns_group, "text", "DEFAULT_GROUP", "group of the DNS names that have none", dns::group;
    dns_ttl, "time", "5s", "time for which resolvers may cache an answer, in whole seconds", dns::ttl;
    dns_answers, "addresses", "20", "largest number of addresses in an answer of type A or AAAA. 0 for all",
        |text: &str| number(text, 0, 4096).map(|n| n as usize);
    dns_udp_size, "size", "1232", "largest DNS response over UDP to clients with EDNS: 512 to 8192 bytes", dns::udp_size;
    dns_networks, "list of networks", "loopback and private ones", "networks whose DNS queries are answered", dns::networks;
    dns_roles, "list of roles", "none", "roles of DNS queries while `auth` is `on`. Without one, no service has a name",
        dns::roles;
    advertise, "host:port", "bind:port", "address under which other members and clients reach this node",
        any_text;
    members, "list of host:port", "none",
        "all members, this node included. A member without a port has the main port of this node",
        any_list;
    member_file, "path", "none",
        "file with the members, instead of `members`, in the form of `cluster.conf`: one member a line, or several \
         separated by commas. The node reads changes while it runs",
        any_text;
    address_server, "URL", "none",
        "server that returns the members, instead of `members`: `http://host:port/path`, or `https`. The answers have \
         the form of `cluster.conf`",
        |text: &str| match text.strip_prefix("http://").or_else(|| text.strip_prefix("https://")) {
            Some(rest) if !rest.is_empty() && !rest.starts_with('/') && !rest.contains(char::is_whitespace) => Ok(text.to_owned()),
            _ => Err(ValueError::Malformed(text.into(), "address of a server", "http://host:port/path, or https")),
        };
    address_server_interval, "time", "5s", "time between two requests to the address server", positive_time;
    member_dns, "host or host:port", "none",
        "DNS name with the addresses of all members, instead of `members`. Without a port, the members have the main \
         port of this node",
        any_text;
    peer_addresses, "list of member=host:port", "none",
        "peer ports at other places than `peer_port` says, for relays between members",
        any_list;
    cluster_name, "text", "rollcall", "name of the cluster, the same at all members",
        |text: &str| match text.len() {
            1..=256 => Ok(text.to_owned()),
            length => Err(ValueError::NameLength(length)),
        };
    mapper, "modulo or rendezvous", "modulo",
        "rule that selects the owner of a service of HTTP clients, the same at all members. When the member list \
         changes, `rendezvous` moves fewer services than `modulo`",
        |text: &str| rollcall_core::member_ranking::mapper(text).ok_or_else(|| ValueError::Neither(text.into(), "modulo", "rendezvous"));
    cluster_secret, "text", "none",
        "secret of the cluster, the same at all members. Required with several members, unless `bind` is a loopback \
         address. Then it has at least 16 characters, 8 of them different",
        any_text;
    cluster_secret_file, "path", "none",
        "file with the secret of the cluster, instead of `cluster_secret`. Other users of the machine see flags, but not \
         the file",
        any_text;
    second_cluster_secret, "text", "none",
        "secret that is accepted too, while the members change to another one", any_text;
    second_cluster_secret_file, "path", "none", "file with that secret", tls::path;
    tls, "off, optional or required", "off; required with a certificate",
        "TLS on the ports for clients and consoles. `optional` takes TLS and clear text on each port", tls::mode;
    grpc_tls, "off, optional or required", "off; as tls with a certificate", "TLS on the gRPC port", tls::mode;
    tls_certificate, "path", "none", "PEM file with the certificate for clients, and its chain", tls::path;
    tls_key, "path", "none", "PEM file with the private key of `tls_certificate`", tls::path;
    tls_min_version, "1.2 or 1.3", "1.2", "oldest version of TLS for clients", tls::is_version_13;
    tls_client_authority, "path", "none", "PEM file with the authorities that sign certificates of clients", tls::path;
    tls_client_certificates, "optional or required", "required",
        "whether each client with TLS must show a certificate, if there is a `tls_client_authority`", tls::is_required;
    tls_authority, "path", "none", "PEM file with further authorities that commands trust", tls::path;
    peer_tls, "off, accepted, used or required", "off; required with a certificate",
        "TLS between members, which needs no certificate. A running cluster changes by one step at a time", tls::peer_mode;
    peer_certificate, "path", "none", "PEM file with the certificate for other members, and its chain", tls::path;
    peer_key, "path", "none", "PEM file with the private key of `peer_certificate`", tls::path;
    peer_authority, "path", "none", "PEM file with the authorities that sign certificates of members", tls::path;
    trust_listed_members, "true or false", "false",
        "without `cluster_secret`, accept the members of the list at private addresses, and nobody else",
        truth;
    operator_token_file, "path", "operator.token in data_dir",
        "file with the token of operators, who may change switches, log levels, connections, quarantines and members. \
         The node creates the file with a random token. Unless this key is given, no token is needed when `bind` is a \
         loopback address",
        filled;
    auth, "off, warn or on", "off",
        "whether clients must log in. `warn` serves everybody, and counts and logs the calls that `on` would refuse",
        auth::login;
    auth_admin_api, "true or false", "false",
        "ask for a login on the paths `/v3/admin`, also while `auth` is not `on`",
        truth;
    auth_console_api, "true or false", "false",
        "ask for a login on the native API and the paths `/v3/console`, also while `auth` is not `on`",
        truth;
    admin_password, "text", "none",
        "password of the first administrator, `nacos`. Has no effect once the cluster has an administrator",
        auth::password;
    admin_password_file, "path", "none",
        "file with `admin_password`",
        filled;
    ldap_urls, "list of URLs", "none", "LDAP servers with the same data, such as `ldaps://host`", providers::ldap_urls;
    ldap_start_tls, "true or false", "false", "require StartTLS at `ldap://` servers", truth;
    ldap_authority, "path", "none", "PEM file with further CA certificates for LDAP", tls::path;
    ldap_bind_dn, "DN", "none", "account that searches for users and groups; else anonymous", filled;
    ldap_bind_password, "text", "none", "password of `ldap_bind_dn`", providers::secret;
    ldap_bind_password_file, "path", "none", "file with `ldap_bind_password`", filled;
    ldap_base_dn, "DN", "none", "entry below which the users are", filled;
    ldap_user_attribute, "text", "uid", "attribute with the name of a user", providers::attribute;
    ldap_id_attribute, "text", "the id of the entry", "attribute that tells a user from a later one with the same name", providers::attribute;
    ldap_user_filter, "filter", "none", "further condition for users, such as `(objectClass=person)`", filled;
    ldap_group_base_dn, "DN", "as ldap_base_dn", "entry below which groups are searched", filled;
    ldap_group_filter, "filter", "{dn} in member or uniqueMember",
        "finds the groups of `{dn}` or `{name}`. With `none`, only `memberOf` counts", providers::group_filter;
    ldap_lower_case, "true or false", "false", "turn the names of LDAP users into lower case", truth;
    ldap_timeout, "time", "3s", "longest time for one login at one LDAP server", providers::timeout;
    oidc_issuer, "URL", "none", "issuer of the OpenID Connect provider", providers::web_url;
    oidc_client_id, "text", "none", "client id of this cluster at the provider", filled;
    oidc_client_secret, "text", "none", "secret of that client, unless it is a public one", providers::secret;
    oidc_client_secret_file, "path", "none", "file with `oidc_client_secret`", filled;
    oidc_device_client_id, "text", "as oidc_client_id", "client id for `rollcall login --oidc`. If it is set, `oidc_client_secret` is not sent", filled;
    oidc_device_client_secret, "text", "none", "secret of that client, unless it is a public one", providers::secret;
    oidc_device_client_secret_file, "path", "none", "file with `oidc_device_client_secret`", filled;
    oidc_redirect_url, "URL", "as in Nacos", "URL of the console, to which the provider sends browsers back", providers::web_url;
    oidc_scope, "text", "openid profile email", "scopes that a login asks for", filled;
    oidc_audiences, "list", "as oidc_client_id", "a bearer token must have one of these in `aud`", any_list;
    oidc_username_claim, "text", "preferred_username", "claim with the name of a user; else `email` counts, or `sub`", filled;
    oidc_groups_claims, "list", "groups", "claims such as `realm_access.roles`; the first with any groups counts", any_list;
    oidc_admin_group, "text", "none", "group of the provider whose members have `ROLE_ADMIN`", filled;
    oidc_keys_life, "time", "1h", "time after which the keys of the provider are fetched again", positive_time;
    oidc_authority, "path", "none", "PEM file with further CA certificates for the provider", tls::path;
    oidc_proxy, "URL", "none", "HTTP proxy for the provider, in the form of `webhook_proxy`", webhooks::proxy;
    oidc_timeout, "time", "5s", "longest time for one request to the provider", providers::timeout;
    token_keys, "list of keys", "made by the cluster",
        "one or two keys for tokens of users, in Base64. The first one signs, and both are accepted",
        auth::token_keys;
    token_keys_file, "path", "none",
        "file with `token_keys`, one in each line",
        filled;
    encryption_keys, "list of keys", "none",
        "keys for secrets, each 32 bytes in Base64. The first one encrypts, and all decrypt",
        crate::encryption::read;
    encryption_keys_file, "path", "none",
        "file with `encryption_keys`, one in each line, outside `data_dir`",
        filled;
    token_life, "time", "5h",
        "time for which the token of a login is valid",
        auth::token_life;
    audit_log, "path", "data_dir",
        "directory in which the node makes its folder for the audit log, or `stdout`, or `none`",
        filled;
    audit_size, "size", "256MiB",
        "largest size of all files of the audit log together. The oldest file is removed first",
        auth::audit_size;
    trusted_proxies, "list of networks", "none",
        "proxies whose header `X-Forwarded-For` or `X-Real-IP` names the address of a client, for UDP pushes and configurations",
        |text: &str| list(text).iter().map(|network| Network::read(network)).collect::<Result<Vec<_>, _>>();
    health_check_networks, "list of networks", "all; loopback addresses only if `bind` is one",
        "networks in which nodes check the health of persistent instances. Link-local and multicast addresses are never \
         checked, nor those at which machines in clouds get their secrets",
        |text: &str| list(text).iter().map(|network| Network::read(network)).collect::<Result<Vec<_>, _>>();
    allowed_origins, "list of origins", "none",
        "web pages that may change data from a browser, such as `https://console.example.com`",
        origins;
    context_path, "path", "/nacos", "path before all paths of the Nacos API. `/` for none", context_path;
    data_dir, "path", "data",
        "directory for the settings of operators. The node creates the directory. `none` stores nothing on disk",
        |text: &str| if text.is_empty() { Err(ValueError::EmptyDataDir) } else { Ok(text.to_owned()) };
    ephemeral_copy, "time", "1s",
        "shortest time between two copies of all ephemeral instances to `data_dir`, used when the whole cluster starts \
         again. Only what has changed is written. From 1s to 5m, or 0s for no copies. Always 0s if `data_dir` is `none`",
        |text: &str| time(text).and_then(|time| if time == Millis(0) || (Millis::secs(1)..=COPY_PERIOD_MAX).contains(&time) { Ok(time) } else { Err(ValueError::OutOfBounds("0s or from 1s to 5m")) });
    history_life, "time", "720h", "time for which former texts of configurations stay. All members need the same", positive_time;
    history_size, "size", "1GiB",
        "largest size of all former texts of configurations. With more, the oldest ones go. All members need the same",
        size;
    events_life, "time", "168h", "time for which the event journal keeps events", retention;
    events_size, "size", "256MiB",
        "largest size of the files of the event journal: 1MiB to 1GiB, or 0 for no journal. The oldest events go first",
        events_size;
    webhook_networks, "list of networks", "all; loopback addresses only if `bind` is one",
        "networks in which receivers of webhooks may be, or `none`. Link-local and multicast addresses are never allowed, nor \
         those at which machines in clouds get their secrets",
        webhooks::networks;
    webhook_proxy, "URL", "none", "HTTP proxy for webhooks: `http://host:port`, or `http://user:password@host:port`",
        webhooks::proxy;
    webhook_no_proxy, "list of networks", "none", "networks that webhooks reach without `webhook_proxy`", webhooks::networks;
    webhook_authority, "path", "none",
        "PEM file with CA certificates for receivers of webhooks, beside those of the machine",
        tls::path;
    webhook_quiet, "time", "5s",
        "webhooks report a service or a member after this time without a further change, and at the latest after six times \
         as long. From 100ms to 10m",
        webhooks::pause;
    webhook_retry, "time", "5s",
        "time before the first retry of a webhook. Later ones wait 6, 24 and then 120 times as long. From 100ms to 10m",
        webhooks::pause;
    webhook_timeout, "time", "15s", "longest time for one request of a webhook. From 100ms to 20s", webhooks::timeout;
    webhook_life, "time", "24h", "time after which an event that a webhook has not taken is dropped", positive_time;
    configuration_cache, "size", "32MiB",
        "memory for the configurations that were read last. Never more than a sixteenth of `memory_limit`",
        size;
    awaits_import, "true or false", "false",
        "true when the configurations of another server must come here first. Until then, clients get an error instead \
         of hearing that a configuration does not exist, because they would delete their copies",
        truth;
    initial_configurations, "path", "none",
        "folder with files NAMESPACE/GROUP/DATA_ID. The node publishes them before it serves, if the store has never had a \
         configuration",
        filled;
    configuration_syntax, "list of modes", "warn",
        "what happens to configurations that are no valid JSON, YAML, TOML, XML or properties, although their type says so: \
         off, warn (in the log) or refuse. Namespaces may differ: `warn, production=refuse`",
        |text: &str| text.parse::<Modes>();
    log_level, "filter", "info",
        "error, warn, info, debug or trace. Modules may have their own levels: `info,rollcall_server=debug`",
        log_filter;
    log_format, "text or json", "text", "form of the log, which is written to standard error",
        |text: &str| match text {
            "text" => Ok(LogFormat::Text),
            "json" => Ok(LogFormat::Json),
            _ => Err(ValueError::Neither(text.into(), "text", "json")),
        };
    time_zone, "name", "UTC", "time zone of the times in the log, such as Europe/Berlin", time_zone;
    message_limit, "size", "10MiB",
        "largest gRPC message and largest HTTP body from clients. In bytes not below `metadata_limit`",
        |text: &str| size(text).and_then(|size| if size >= 1024 { Ok(size) } else { Err(ValueError::OutOfBounds("at least 1KiB")) });
    queue_length, "messages", "4096",
        "messages that may wait for one connection, beside one for each of its subscriptions. With more, the node closes the connection",
        |text: &str| number(text, 16, 1 << 20).map(|n| n as usize);
    drain_time, "time", "3s", "time in which a node that stops sends its clients to other members", time;
    worker_threads, "threads", "number of cores", "threads that run tasks",
        |text: &str| number(text, 1, 1024).map(|n| n as usize);
    detect_after, "time", "10s",
        "when a gRPC client is silent for this time, the node asks whether the client lives",
        positive_time;
    drop_after, "time", "14s",
        "when a gRPC client is silent for this time, the node closes the connection. Above `detect_after`",
        positive_time;
    expiry_brake, "percent", "45",
        "protection against mass expiry: when more than this share of the clients, and more than 20 clients, fall \
         silent at one moment, each client gets its timeout a second time. At most 99; 0 switches the protection off",
        |text: &str| number(text, 0, 99).map(|n| n as usize);
    push_timeout, "time", "5s",
        "time to wait for the acknowledgement of a push. Then the node sends the push again",
        positive_time;
    push_window_max, "time", "500ms",
        "longest time in which changes of a busy service are merged into one push. Not below `push_delay`, if both \
         are given",
        positive_time;
    push_delay, "time", "adaptive",
        "fixed time in which changes are merged into one push. By default this time grows with the load",
        time;
    udp_subscriptions, "subscriptions", "65536",
        "largest number of subscriptions of 1.x clients over UDP. 0 sends no pushes over UDP",
        |text: &str| number(text, 0, 1 << 24).map(|n| n as usize);
    newcomer_limit, "connections", "512",
        "largest number of connections whose first request is incomplete. Up to eight times as many may have sent \
         nothing. With more, the oldest ones are closed",
        |text: &str| number(text, 1, 1 << 20).map(|n| n as usize);
    memory_limit, "size or percent", "75%",
        "memory that the process may use, as a size or as a share of the memory of the machine or the container. The \
         node refuses new connections above 75 % of the limit, and writes above 85 %. 0 for no limit",
        memory;
    busy_after, "time", "200ms",
        "overload limit: when all tasks wait longer than this time, the node refuses new connections, and later also \
         registrations, subscriptions and queries. These may wait for 2s while the setting is not given. 0s never \
         refuses anything",
        time;
    connection_limit, "connections", "0",
        "largest number of gRPC connections of clients. Further connections are refused. 0 for no limit",
        |text: &str| number(text, 0, 1 << 24).map(|n| n as usize);
    connection_limit_per_ip, "connections", "0",
        "largest number of gRPC connections from one address. Not above `connection_limit`. 0 for no limit",
        |text: &str| number(text, 0, 1 << 24).map(|n| n as usize);
    balance_per_minute, "percent", "10",
        "largest share of its gRPC connections that a member with too many moves to other members in one minute. At \
         most 60; 0 switches balancing off",
        |text: &str| number(text, 0, 60).map(|n| n as u32);
    balance_after, "time", "60s", "balancing begins when connections have been uneven for this time", positive_time;
    balance_calm, "time", "2m",
        "balancing begins when for this time no member has started, stopped or changed its list",
        time;
    balance_rest, "time", "5m",
        "a client that has connected, or was asked to move, is not moved again for this time",
        time;
    gate_limit, "time", "20s",
        "time that a starting node waits for the data of all live members. The node waits longer when members serve \
         and it has got no data at all. Above `probe_interval`; 0s does not wait, for tests only",
        time;
    orphan_gone, "time", "15s", "time for which instances stay listed after their member has stopped", positive_time;
    orphan_unreachable, "time", "30s",
        "time for which instances stay listed after their member became unreachable. Not below `orphan_gone`",
        positive_time;
    orphan_slow_extra, "time", "25s",
        "additional time for instances of clients that register again only every 30 s (the official Python SDK)",
        time;
    unconfirmed_limit, "time", "5m",
        "time for which a node without the data of a majority lists silent instances. Then it hides them, unless none \
         would remain",
        time;
    probe_interval, "time", "1s", "time between two rounds of probes to other members", positive_time;
    probe_timeout, "time", "900ms", "time to wait for the answer to a probe. Below `probe_interval`", positive_time;
    probe_misses, "probes", "3", "a member that answers nobody for this number of rounds is dead",
        |text: &str| number(text, 1, 1000).map(|n| n as u32);
    verify_interval, "time", "1s",
        "time between two digests to each member. Digests show whether members have the same data",
        positive_time;
    log_capacity, "operations", "65536",
        "number of changes kept for members that are behind. Digests repair members that are further behind",
        |text: &str| number(text, 16, 1 << 26).map(|n| n as usize);
    tombstone_life, "time", "2m",
        "time for which the removal of an instance is remembered; at least an hour while a member is cut off. Above `verify_interval`",
        positive_time;
    replicate_wait, "time", "20ms",
        "longest time that an HTTP write waits until a second member has the change. Below 500ms",
        |text: &str| time(text).and_then(|time| if duration(time) < FORWARD_TIMEOUT { Ok(time) } else { Err(ValueError::OutOfBounds("below 500ms")) });
    empty_service_life, "time", "60s", "time for which a service without instances stays listed", positive_time;
    override_life, "time", "24h",
        "time for which settings of operators for an instance are kept after the instance has gone",
        positive_time;
    metadata_limit, "UTF-16 units", "1024", "largest total length of the metadata of an instance",
        |text: &str| number(text, 0, 1 << 24).map(|n| n as usize);
    beat_interval, "time", "5s",
        "time between two beats, sent to HTTP clients. Metadata of an instance may set another time. Below 15s",
        |text: &str| positive_time(text).and_then(|time| if time < Millis::secs(15) { Ok(time) } else { Err(ValueError::OutOfBounds("below 15s")) });
    answer_budget, "size", "64MiB",
        "memory for encoded answers. With this memory, a list is encoded only once per change",
        size;
    // Limits of `rollcall_core::limit_table` that are settings, with the same defaults as there.
    @limits
    DnsRate, "4000000";
    Sockets, "20000";
    InstancesPerConnection, "100000";
    SubscriptionsPerConnection, "100000";
    Services, "1000000";
    PersistentInstances, "1000000";
    Configurations, "1000000";
    Namespaces, "10000";
    ClusterSettings, "100000";
    Quarantines, "10000";
}

fn origins(text: &str) -> Result<Vec<String>, ValueError> {
    let origins = list(text);
    let is_origin = |origin: &String| {
        let host = origin
            .strip_prefix("https://")
            .or_else(|| origin.strip_prefix("http://"));
        host.is_some_and(|host| !host.is_empty() && !host.contains(['/', '*', ' ']))
    };
    match origins.iter().find(|origin| !is_origin(origin)) {
        Some(wrong) => Err(ValueError::Malformed(
            wrong.into(),
            "origin",
            "one such as https://console.example.com",
        )),
        None => Ok(origins),
    }
}

fn context_path(text: &str) -> Result<String, ValueError> {
    let path = text.trim_end_matches('/');
    let is_good =
        path.is_empty() || (path.starts_with('/') && !path.contains("//") && !path.contains(['?', '#', ' ']));
    if is_good {
        Ok(path.to_owned())
    } else {
        Err(ValueError::Malformed(text.into(), "path", "one such as /nacos"))
    }
}

#[cfg(test)]
mod tests {
    use rollcall_core::limit_table::LIMITS;

    use super::*;

    fn set(key: &str, text: &str) -> Result<Draft, ConfigError> {
        let mut draft = Draft::default();
        let setting = Setting {
            key: key.into(),
            text: text.into(),
            source_name: "test".into(),
        };
        draft.set(&setting).map(|()| draft)
    }

    #[test]
    fn each_limit_that_is_a_setting_has_a_key_with_the_same_default() {
        for row in LIMITS.iter().filter(|row| row.is_setting) {
            let key = Key::named(row.name).unwrap_or_else(|| panic!("no key {}", row.name));
            let default = match key.unit {
                "size" => size(key.default).ok(),
                _ => key.default.parse().ok(),
            };
            assert_eq!(default, Some(row.default), "{}", row.name);
        }
    }

    #[test]
    fn every_key_is_documented_with_its_unit_and_default() {
        let text = include_str!("../../../docs/reference/settings.md");
        for key in KEYS {
            let row = format!("| `{}` | {} | {} |", key.name, key.unit, key.default);
            assert!(text.contains(&row), "docs/reference/settings.md lacks {row}");
        }
        let rows = text.lines().filter(|line| line.starts_with("| `")).count();
        assert_eq!(
            rows,
            KEYS.len(),
            "docs/reference/settings.md has a row for a key that does not exist"
        );
    }

    #[test]
    fn a_wrong_value_names_key_source_and_rule() {
        for (key, text, rule) in [
            ("grpc_port", "0", "0 is not from 1 to 65535"),
            ("port", "http", "\"http\" is no whole number from 0 to 65535"),
            ("bind", "localhost", "\"localhost\" is no IP address"),
            (
                "bind",
                "224.0.0.1",
                "\"224.0.0.1\" leads to no single machine, want an address of this one, or 0.0.0.0 for all",
            ),
            (
                "log_level",
                "loud",
                "\"loud\" is no log filter, want error, warn, info, debug, trace or off, or info,module=debug",
            ),
            ("log_format", "xml", "\"xml\" is neither text nor json"),
            ("verify_interval", "0s", "must be above 0"),
            ("ephemeral_copy", "999ms", "must be 0s or from 1s to 5m"),
            ("ephemeral_copy", "6m", "must be 0s or from 1s to 5m"),
            ("replicate_wait", "500ms", "must be below 500ms"),
            (
                "push_window_max",
                "999999999999h",
                "\"999999999999h\" is above 720h",
            ),
            (
                "context_path",
                "nacos",
                "\"nacos\" is no path, want one such as /nacos",
            ),
            ("colour", "red", "there is no such key"),
        ] {
            let error = set(key, text).err().map(|error| error.to_string());
            assert_eq!(error, Some(format!("{key} (test): {rule}")));
        }
    }

    #[test]
    fn defaults_that_are_values_pass_their_own_rule() {
        let words = [
            "none",
            "adaptive",
            "bind:port",
            "number of cores",
            "made by the cluster",
            "as bind",
            "as in Nacos",
            "loopback and private ones",
            "the id of the entry",
        ];
        for key in KEYS
            .iter()
            .filter(|key| !words.contains(&key.default) && !key.default.contains(['+', ';']))
        {
            assert!(set(key.name, key.default).is_ok(), "{}", key.name);
        }
        assert_eq!(
            set("context_path", "/")
                .ok()
                .and_then(|d| d.context_path)
                .as_deref(),
            Some("")
        );
    }
}
