//! The table of the settings of Nacos: properties, variables of its images, and the effect of each here.

use std::borrow::Cow;

/// The effect of a setting of Nacos.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Effect {
    /// Sets the key with this name to the same text.
    Sets(&'static str),
    /// A text that all members share. It is the cluster secret if nobody can guess it.
    Secret,
    /// `true` or `false` for this key, which asks for a login.
    Login(&'static str),
    /// The key of tokens.
    TokenKey,
    /// The life of tokens, in seconds.
    TokenLife,
    /// The life of an override after its instance has gone, in milliseconds.
    OverrideLife,
    /// `standalone` or `cluster`, or `true` for `standalone`.
    Mode,
    /// Lists the members, separated by blanks or commas.
    Members,
    /// Address of this node, without a port.
    OwnHost,
    /// The name of the headless service of a StatefulSet, or another part of the names of its pods.
    Pods(PodPart),
    /// How the members are found, or a part of the URL of the address server.
    Lookup(LookupPart),
    /// The kind of database of a Nacos server, which may have configurations.
    Database,
    /// The host or the URL of that database.
    DatabaseAddress,
    /// Whether a cluster needs no database.
    Storage,
    /// Is about TLS. `tls.rs` reads these settings together.
    Tls,
    /// Is about DNS. `dns.rs` reads these settings together.
    Dns(DnsPart),
    /// Selects local users, LDAP or OIDC.
    AuthType,
    /// The same under its old key.
    FormerAuthType,
    /// Is about LDAP or OIDC. `providers.rs` reads these settings together.
    Provider,
    /// Time zone of the log.
    TimeZone,
    /// The life of the history, in days.
    HistoryLife,
    /// Has no effect, for this reason.
    Nothing(&'static str),
    /// With logins, `true` is refused, for this reason. Other values have no effect.
    RefusesTrue(&'static str),
    /// Switches on a function that is missing here. `true` is refused, with this text about what replaces it.
    Missing(&'static str),
    /// Only these values are accepted, for this reason. They have no effect.
    OneOf(&'static [&'static str], &'static str),
}

/// A part of the names of the pods of a StatefulSet.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum PodPart {
    /// The headless service.
    Service,
    /// The namespace.
    Namespace,
    /// The domain of the Kubernetes cluster.
    Domain,
    /// The number of pods.
    Replicas,
}

/// A setting about DNS.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum DnsPart {
    /// Whether the others count.
    Enabled,
    /// Sets the key with this name to the same text.
    Sets(&'static str),
    /// The time to live, in seconds.
    Ttl,
    /// Whether other names are forwarded.
    Forward,
}

/// A setting about the address server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum LookupPart {
    /// `file` or `address-server`.
    Type,
    /// The host of the server.
    Host,
    /// Its port.
    Port,
    /// The path of the list.
    Path,
}

/// A setting of Nacos.
#[derive(Debug)]
pub(crate) struct Row {
    /// Names in `application.properties`. `*` at the end stands for any rest.
    pub properties: &'static [&'static str],
    /// Names of environment variables of the images. `*` at the end stands for any rest.
    pub variables: &'static [&'static str],
    /// The effect.
    pub effect: Effect,
}

pub(super) const NO_DATABASE: &str = "no database is needed, all data are in the data directory";
const NO_JAVA: &str = "this is no Java program";
const OWN_WAY: &str = "this server has its own way for this";

const fn row(properties: &'static [&'static str], variables: &'static [&'static str], effect: Effect) -> Row {
    Row {
        properties,
        variables,
        effect,
    }
}

/// All settings of Nacos that are known here. The first row that fits a name counts.
#[rustfmt::skip]
pub(crate) static ROWS: &[Row] = &[
    row(&["nacos.standalone"], &["MODE"], Effect::Mode),
    row(&["nacos.member.list"], &["NACOS_SERVERS", "MEMBER_LIST"], Effect::Members),
    row(&["nacos.server.ip", "nacos.inetutils.ip-address"], &["NACOS_SERVER_IP"], Effect::OwnHost),
    row(&["server.port", "nacos.server.main.port"], &["NACOS_APPLICATION_PORT", "NACOS_SERVER_PORT"], Effect::Sets("port")),
    row(&["server.address"], &[], Effect::Sets("bind")),
    row(&["server.servlet.contextPath", "nacos.server.contextPath"], &["SERVER_SERVLET_CONTEXTPATH"],
        Effect::Sets("context_path")),
    row(&["nacos.core.auth.server.identity.value"], &["NACOS_AUTH_IDENTITY_VALUE"], Effect::Secret),
    row(&["nacos.core.member.lookup.type"], &[], Effect::Lookup(LookupPart::Type)),
    row(&["address.server.domain"], &[], Effect::Lookup(LookupPart::Host)),
    row(&["address.server.port"], &[], Effect::Lookup(LookupPart::Port)),
    row(&["address.server.url"], &[], Effect::Lookup(LookupPart::Path)),
    row(&[], &["SERVICE_NAME"], Effect::Pods(PodPart::Service)),
    row(&[], &["POD_NAMESPACE"], Effect::Pods(PodPart::Namespace)),
    row(&[], &["DOMAIN_NAME"], Effect::Pods(PodPart::Domain)),
    row(&[], &["NACOS_REPLICAS"], Effect::Pods(PodPart::Replicas)),
    row(&["nacos.functionMode"], &["FUNCTION_MODE"],
        Effect::Nothing("this server always has all its parts")),
    row(&["nacos.deployment.type"], &["NACOS_DEPLOYMENT_TYPE"],
        Effect::OneOf(&["merged", "server"], "all parts run in one process, want merged or server")),
    row(&["nacos.console.port"], &["NACOS_CONSOLE_PORT"], Effect::Sets("console_port")),
    row(&["nacos.console.contextPath"], &["NACOS_CONSOLE_CONTEXTPATH"], Effect::Sets("console_context_path")),
    row(&["nacos.console.ui.enabled"], &["NACOS_CONSOLE_UI_ENABLED"], Effect::Sets("console")),
    row(&["nacos.config.retention.days"], &[], Effect::HistoryLife),
    row(&["nacos.remote.server.rpc.tls.*", "nacos.remote.peer.rpc.tls.*", "server.ssl.*"],
        &["NACOS_REMOTE_SERVER_RPC_TLS_*", "NACOS_REMOTE_PEER_RPC_TLS_*", "SERVER_SSL_*"], Effect::Tls),
    row(&[], &["TZ", "TIME_ZONE"], Effect::TimeZone),

    row(&["nacos.naming.clean.expired-metadata.expired-time"], &[], Effect::OverrideLife),
    row(&["nacos.naming.dns.enabled"], &[], Effect::Dns(DnsPart::Enabled)),
    row(&["nacos.naming.dns.port"], &[], Effect::Dns(DnsPart::Sets("dns_port"))),
    row(&["nacos.naming.dns.bind-address"], &[], Effect::Dns(DnsPart::Sets("dns_bind"))),
    row(&["nacos.naming.dns.domain-suffix"], &[], Effect::Dns(DnsPart::Sets("dns_zone"))),
    row(&["nacos.naming.dns.default-group"], &[], Effect::Dns(DnsPart::Sets("dns_group"))),
    row(&["nacos.naming.dns.namespace"], &[], Effect::Dns(DnsPart::Sets("dns_namespace"))),
    row(&["nacos.naming.dns.ttl"], &[], Effect::Dns(DnsPart::Ttl)),
    row(&["nacos.naming.dns.forward-enabled"], &[], Effect::Dns(DnsPart::Forward)),

    row(&["nacos.core.auth.enabled"], &["NACOS_AUTH_ENABLE"], Effect::Login("auth")),
    row(&["nacos.core.auth.admin.enabled"], &["NACOS_AUTH_ADMIN_ENABLE"], Effect::Login("auth_admin_api")),
    row(&["nacos.core.auth.console.enabled"], &["NACOS_AUTH_CONSOLE_ENABLE"], Effect::Login("auth_console_api")),
    row(&["nacos.core.auth.enable.userAgentAuthWhite"], &["NACOS_AUTH_USER_AGENT_AUTH_WHITE_ENABLE"],
        Effect::RefusesTrue("anybody can send any User-Agent, so this header gives no rights (CVE-2021-29441)")),
    row(&["nacos.core.auth.system.type"], &["NACOS_AUTH_SYSTEM_TYPE"], Effect::FormerAuthType),
    row(&["nacos.plugin.auth.type"], &[], Effect::AuthType),
    row(&["nacos.core.auth.ldap.*", "nacos.core.auth.plugin.oidc.*", "nacos.plugin.auth.ldap.*", "nacos.plugin.auth.oidc.*"],
        &["NACOS_CORE_AUTH_LDAP_*", "NACOS_CORE_AUTH_PLUGIN_OIDC_*", "NACOS_PLUGIN_AUTH_LDAP_*", "NACOS_PLUGIN_AUTH_OIDC_*"],
        Effect::Provider),
    row(&["nacos.core.auth.plugin.nacos.token.secret.key", "nacos.core.auth.default.token.secret.key"],
        &["NACOS_AUTH_TOKEN"], Effect::TokenKey),
    row(&["nacos.core.auth.plugin.nacos.token.expire.seconds", "nacos.core.auth.default.token.expire.seconds"],
        &["NACOS_AUTH_TOKEN_EXPIRE_SECONDS"], Effect::TokenLife),
    row(&["nacos.core.auth.server.identity.key"], &["NACOS_AUTH_IDENTITY_KEY"],
        Effect::Nothing("members prove to each other that they know the cluster secret")),
    row(&["nacos.core.auth.*", "nacos.security.*"], &["NACOS_AUTH_*", "NACOS_SECURITY_*"],
        Effect::Nothing("rights count at once, and each path has its own rule")),

    row(&["nacos.istio.mcp.server.enabled"], &[], Effect::Missing(
        "this server serves neither MCP nor xDS to Istio. A ServiceEntry with `resolution: DNS` can name a service of dns_port")),
    row(&["nacos.k8s.sync.enabled"], &[], Effect::Missing(
        "this server does not copy the services of Kubernetes. Let their pods register with a client or over HTTP")),
    row(&["nacos.istio.*", "nacos.k8s.*"], &["NACOS_ISTIO_*", "NACOS_K8S_SYNC_*"],
        Effect::Nothing("this server has no bridge to Istio or Kubernetes")),
    row(&["nacos.ai.*", "nacos.extension.ai.*"], &["NACOS_AI_*", "NACOS_EXTENSION_AI_*"],
        Effect::Nothing("MCP servers and agents are always on, and there is no AI registry port")),
    row(&["nacos.plugin.*", "nacos.core.config.plugin.*", "nacos.cmdb.*"],
        &["NACOS_PLUGIN_*", "NACOS_CORE_CONFIG_PLUGIN_*", "NACOS_CMDB_*"], Effect::Nothing("this server loads no plug-ins")),
    row(&["server.tomcat.accesslog.*"], &["TOMCAT_ACCESSLOG_*"],
        Effect::Nothing("the access log is a switch here: `rollcall switches set accessLog all`")),
    row(&["management.metrics.export.*", "management.elastic.*", "management.influx.*"], &[],
        Effect::Nothing("this server sends its metrics nowhere; Prometheus can always scrape them")),

    row(&["spring.datasource.platform"], &["SPRING_DATASOURCE_PLATFORM"], Effect::Database),
    row(&["spring.sql.init.platform"], &[], Effect::Database),
    row(&["db.url", "db.url.*"], &["MYSQL_SERVICE_HOST", "MYSQL_MASTER_SERVICE_HOST", "DB_URL_*"], Effect::DatabaseAddress),
    row(&["embeddedStorage"], &["EMBEDDED_STORAGE"], Effect::Storage),
    row(&["spring.datasource.*", "spring.sql.*", "db.*"], &["MYSQL_*", "DB_*"], Effect::Nothing(NO_DATABASE)),
    row(&["spring.config.*", "spring.profiles.*"], &[], Effect::Nothing("only the properties of Nacos in their files count")),
    row(&[], &["JVM_*", "NACOS_DEBUG"], Effect::Nothing(NO_JAVA)),
    row(&[], &["JAVA_OPT", "JAVA_OPT_EXT"], Effect::Nothing("only the properties of Nacos in these options count")),
    row(&["nacos.inetutils.*", "nacos.preferHostnameOverIp"],
        &["PREFER_HOST_MODE", "PREFERRED_NETWORKS", "IGNORED_INTERFACES", "USE_ONLY_SITE_INTERFACES"],
        Effect::Nothing("this server finds its own address in the list of members")),
    row(&["nacos.*", "server.tomcat.*", "server.*", "management.*", "spring.*", "logging.*"],
        &["TOMCAT_*", "NACOS_*"], Effect::Nothing(OWN_WAY)),
];

impl Row {
    /// The row of a key in `application.properties`.
    pub(crate) fn of_property(key: &str) -> Option<&'static Row> {
        let relaxed_key = relaxed(key);
        let fits_pattern = |row: &&Row| {
            row.properties
                .iter()
                .any(|name| fits(&relaxed(name), &relaxed_key))
        };
        Row::with_property(key).or_else(|| ROWS.iter().find(fits_pattern))
    }

    /// The row that lists this very property, in any spelling.
    fn with_property(name: &str) -> Option<&'static Row> {
        let name = plain(name);
        ROWS.iter()
            .find(|row| row.properties.iter().any(|property| plain(property) == name))
    }

    /// True when Spring reads this variable as a property of the row.
    pub(super) fn has_property(&self, variable: &str) -> bool {
        self.properties
            .iter()
            .any(|name| fits(&plain(name), &plain(variable)))
    }

    /// The row of an environment variable. Spring also accepts each property in capitals, with `_` in place of dots.
    pub(crate) fn of_variable(variable: &str) -> Option<&'static Row> {
        let is_named = |row: &&Row| row.variables.contains(&variable);
        let upper_case = variable.to_ascii_uppercase();
        let fits_pattern = |row: &&Row| {
            row.variables
                .iter()
                .any(|name| name.ends_with('*') && fits(name, &upper_case))
        };
        ROWS.iter()
            .find(is_named)
            .or_else(|| Row::with_property(variable))
            .or_else(|| ROWS.iter().find(fits_pattern))
    }
}

/// The name of a property or of a variable, in small letters and without separators.
pub(super) fn plain(name: &str) -> String {
    name.replace(['.', '-', '_'], "").to_ascii_lowercase()
}

/// The form of a key in which Spring compares keys: small letters, without dashes.
fn relaxed(key: &str) -> Cow<'_, str> {
    if key.bytes().any(|b| b == b'-' || b.is_ascii_uppercase()) {
        Cow::Owned(key.replace('-', "").to_ascii_lowercase())
    } else {
        Cow::Borrowed(key)
    }
}

fn fits(pattern: &str, name: &str) -> bool {
    match pattern.strip_suffix('*') {
        Some(start) => name.starts_with(start),
        None => pattern == name,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::keys::Key;

    #[test]
    fn each_name_has_the_effect_of_its_row() {
        let variable = |name| Row::of_variable(name).map(|row| row.effect);
        for (name, effect) in [
            ("NACOS_SERVERS", Effect::Members),
            ("SERVER_PORT", Effect::Sets("port")),
            ("NACOS_SERVER_IP", Effect::OwnHost),
            ("NACOS_CORE_AUTH_ENABLED", Effect::Login("auth")),
            ("NACOS_AUTH_TOKEN", Effect::TokenKey),
            ("MYSQL_MASTER_SERVICE_HOST", Effect::DatabaseAddress),
            ("MYSQL_SERVICE_PORT", Effect::Nothing(NO_DATABASE)),
            ("JVM_XMS", Effect::Nothing(NO_JAVA)),
        ] {
            assert_eq!(variable(name), Some(effect), "{name}");
        }
        assert_eq!(variable("PATH"), None);
        let property = |name| Row::of_property(name).map(|row| row.effect);
        for name in ["server.servlet.contextPath", "server.servlet.context-path"] {
            assert_eq!(property(name), Some(Effect::Sets("context_path")), "{name}");
        }
        assert_eq!(property("db.url.0"), Some(Effect::DatabaseAddress));
        assert_eq!(property("db.user"), Some(Effect::Nothing(NO_DATABASE)));
        assert_eq!(property("my.own"), None);
    }

    #[test]
    fn each_key_that_is_set_exists() {
        for row in ROWS {
            if let Effect::Sets(key) | Effect::Dns(DnsPart::Sets(key)) = row.effect {
                assert!(Key::named(key).is_some(), "{key}");
            }
        }
    }
}
