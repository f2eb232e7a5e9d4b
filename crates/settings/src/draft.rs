//! The given values of the keys, before they are checked against each other.

use std::fmt::Display;
use std::net::IpAddr;
use std::sync::Arc;

use jiff::tz::TimeZone;
use rollcall_consensus::parts::users::Secret;
use rollcall_core::member_ranking::Mapper;
use rollcall_core::{Limit, Millis};
use rollcall_domain::configs::syntax::Modes;
use rollcall_domain::secrets::EncryptionKeys;
use rollcall_domain::users::jwt::TokenKey;
use rollcall_node::Login;
use rollcall_os::memory_use::MemoryLimit;
use rollcall_platform::ip_network::Network;
use smol_str::SmolStr;
use url::Url;

use crate::error::ConfigError;
use crate::log_format::LogFormat;
use crate::setting::Setting;
use crate::tls;
use crate::webhooks::Proxy;

/// The keys that name the members, or a place with their list.
pub(super) const MEMBER_SOURCES: [&str; 4] = ["members", "member_file", "address_server", "member_dns"];

macro_rules! draft {
    ($($field:ident: $kind:ty,)*) => {
        /// The given values, before they are checked against each other. `None` for a key that was not given.
        #[derive(Clone, Debug, Default)]
        #[allow(missing_docs)] // Each is described by its key.
        pub struct Draft {
            $(pub $field: Option<$kind>,)*
            /// `cluster_secret` comes from the settings of a Nacos server.
            pub has_nacos_secret: bool,
            /// The settings of a Nacos server have a key for tokens, without which Nacos 3 does not start.
            pub has_nacos_token_key: bool,
            /// `nacos_home` is given.
            pub has_nacos_home: bool,
            /// Values of the table of limits.
            pub limits: Vec<(Limit, usize)>,
            /// The text and the source of each given key.
            pub given: Vec<Setting>,
        }
    };
}

draft! {
    bind: IpAddr,
    port: u16,
    grpc_port: u16,
    peer_port: u16,
    udp_port: u16,
    console: bool,
    console_port: u16,
    console_context_path: String,
    dns_port: Option<u16>,
    dns_bind: IpAddr,
    dns_zone: String,
    dns_namespace: String,
    dns_group: String,
    dns_ttl: u32,
    dns_answers: usize,
    dns_udp_size: u16,
    dns_networks: Vec<Network>,
    dns_roles: Vec<SmolStr>,
    advertise: String,
    members: Vec<String>,
    member_file: String,
    address_server: String,
    address_server_interval: Millis,
    member_dns: String,
    peer_addresses: Vec<String>,
    cluster_name: String,
    mapper: Arc<dyn Mapper>,
    cluster_secret: String,
    second_cluster_secret: String,
    second_cluster_secret_file: String,
    tls: tls::Mode,
    grpc_tls: tls::Mode,
    tls_certificate: String,
    tls_key: String,
    tls_min_version: bool,
    tls_client_authority: String,
    tls_client_certificates: bool,
    tls_authority: String,
    peer_tls: tls::PeerMode,
    peer_certificate: String,
    peer_key: String,
    peer_authority: String,
    trust_listed_members: bool,
    cluster_secret_file: String,
    operator_token_file: String,
    auth: Login,
    auth_admin_api: bool,
    auth_console_api: bool,
    admin_password: Secret,
    admin_password_file: String,
    ldap_urls: Vec<Url>,
    ldap_start_tls: bool,
    ldap_authority: String,
    ldap_bind_dn: String,
    ldap_bind_password: Secret,
    ldap_bind_password_file: String,
    ldap_base_dn: String,
    ldap_user_attribute: String,
    ldap_id_attribute: String,
    ldap_user_filter: String,
    ldap_group_base_dn: String,
    ldap_group_filter: String,
    ldap_lower_case: bool,
    ldap_timeout: Millis,
    oidc_issuer: String,
    oidc_client_id: String,
    oidc_client_secret: Secret,
    oidc_client_secret_file: String,
    oidc_device_client_id: String,
    oidc_device_client_secret: Secret,
    oidc_device_client_secret_file: String,
    oidc_redirect_url: String,
    oidc_scope: String,
    oidc_audiences: Vec<String>,
    oidc_username_claim: String,
    oidc_groups_claims: Vec<String>,
    oidc_admin_group: String,
    oidc_keys_life: Millis,
    oidc_authority: String,
    oidc_proxy: Proxy,
    oidc_timeout: Millis,
    token_keys: Vec<TokenKey>,
    token_keys_file: String,
    encryption_keys: EncryptionKeys,
    encryption_keys_file: String,
    token_life: Millis,
    audit_log: String,
    audit_size: usize,
    trusted_proxies: Vec<Network>,
    health_check_networks: Vec<Network>,
    allowed_origins: Vec<String>,
    context_path: String,
    data_dir: String,
    ephemeral_copy: Millis,
    history_life: Millis,
    history_size: usize,
    events_life: Millis,
    events_size: usize,
    webhook_networks: Vec<Network>,
    webhook_proxy: Proxy,
    webhook_no_proxy: Vec<Network>,
    webhook_authority: String,
    webhook_quiet: Millis,
    webhook_retry: Millis,
    webhook_timeout: Millis,
    webhook_life: Millis,
    configuration_cache: usize,
    awaits_import: bool,
    initial_configurations: String,
    configuration_syntax: Modes,
    log_level: String,
    log_format: LogFormat,
    time_zone: TimeZone,
    message_limit: usize,
    queue_length: usize,
    drain_time: Millis,
    worker_threads: usize,
    detect_after: Millis,
    drop_after: Millis,
    expiry_brake: usize,
    push_timeout: Millis,
    push_window_max: Millis,
    push_delay: Millis,
    udp_subscriptions: usize,
    newcomer_limit: usize,
    busy_after: Millis,
    connection_limit: usize,
    connection_limit_per_ip: usize,
    balance_per_minute: u32,
    balance_after: Millis,
    balance_calm: Millis,
    balance_rest: Millis,
    gate_limit: Millis,
    orphan_gone: Millis,
    orphan_unreachable: Millis,
    orphan_slow_extra: Millis,
    unconfirmed_limit: Millis,
    probe_interval: Millis,
    probe_timeout: Millis,
    probe_misses: u32,
    verify_interval: Millis,
    log_capacity: usize,
    tombstone_life: Millis,
    replicate_wait: Millis,
    empty_service_life: Millis,
    override_life: Millis,
    metadata_limit: usize,
    beat_interval: Millis,
    answer_budget: usize,
    memory_limit: MemoryLimit,
}

impl Draft {
    /// True when a setting names the members, or a place with their list.
    pub fn has_members(&self) -> bool {
        MEMBER_SOURCES.iter().any(|key| self.given(key).is_some())
    }

    /// The setting of `key`, if the key was given.
    pub fn given(&self, key: &str) -> Option<&Setting> {
        self.given.iter().find(|given| given.key == key)
    }

    /// The source of `key`, for messages.
    pub fn source(&self, key: &str) -> String {
        self.given(key)
            .map_or_else(|| "default".to_owned(), |given| given.source_name.clone())
    }

    /// The error for a value of `key` that breaks `rule`.
    pub(crate) fn error(&self, key: &str, rule: impl Display) -> ConfigError {
        ConfigError::new(key, self.source(key), rule)
    }
}
