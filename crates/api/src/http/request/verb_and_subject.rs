//! How a route finds verb and subject of an HTTP request, for `Admission::admit`.
//!
//! Each operation in the table of routes has a [`RouteVerb`] and a [`RouteSubject`]. `handle_request.rs` uses them to
//! make a `Call`, and asks the node before the handler runs.

use rollcall_node::{Subject, Verb};

use crate::http::app::HttpApp;
use crate::http::configs;
use crate::http::request::params::Params;

/// How a route finds the verb of a request.
#[derive(Clone, Copy)]
pub enum RouteVerb {
    /// The same for every request.
    Always(Verb),
    /// Different for different requests.
    Depends {
        /// All possible verbs. The first one counts when the parameters cannot be read.
        verbs: &'static [Verb],
        /// Finds the verb of one request.
        choose: fn(&HttpApp, &Params) -> Verb,
    },
}

/// How a route finds the subject of a request.
#[derive(Clone, Copy)]
pub enum RouteSubject {
    /// The same for every request, with its name in the OpenAPI document.
    Always(Subject<'static>, &'static str),
    /// The service in `serviceName`, `groupName` and `namespaceId`.
    Service,
    /// The service in `key`, as `[namespace##]group@@name`.
    ServiceByKey,
    /// The configuration in `dataId`, group and namespace. The names of the last two differ between the versions of the API.
    Configuration,
    /// Services of the namespace in `namespaceId`.
    Services,
    /// Configurations of the namespace in the parameters. Requests with ids may reach any namespace.
    Configurations,
    /// Configurations of the namespace to which a clone writes, as this function finds it.
    CloneTarget(fn(&Params) -> Option<&str>),
    /// The MCP server, agent, prompt or skill in the parameter with this name, or else those of the namespace. The handler checks the
    /// true name, which may follow from an id or a specification.
    Ai(Option<&'static str>),
    /// The password of the user in `username`.
    Password,
    /// The namespace in the parameter with this name.
    Namespace(&'static str),
    /// The first of these subjects that is in the parameters, or else the last.
    FirstOf(&'static [RouteSubject]),
}

/// Reads.
pub const READ: RouteVerb = RouteVerb::Always(Verb::Read);
/// Registers or changes something.
pub const WRITE: RouteVerb = RouteVerb::Always(Verb::Write);
/// Shows that a client lives.
pub(crate) const RENEW: RouteVerb = RouteVerb::Always(Verb::Renew);
/// Waits for a change.
pub const WAIT: RouteVerb = RouteVerb::Always(Verb::Subscribe);
/// Deletes something.
pub(crate) const REMOVE: RouteVerb = RouteVerb::Always(Verb::Remove);
/// Changes how the node or its cluster behaves.
pub const OPERATE: RouteVerb = RouteVerb::Always(Verb::Operate);
/// Logs in.
pub(crate) const LOG_IN: RouteVerb = RouteVerb::Always(Verb::Connect);

/// The node or its cluster.
pub const CLUSTER: RouteSubject = RouteSubject::Always(Subject::Cluster, "cluster");
/// What everybody may know.
pub const PUBLIC: RouteSubject = RouteSubject::Always(Subject::Public, "public");
/// The audit log.
pub const AUDIT_LOG: RouteSubject = RouteSubject::Always(Subject::AuditLog, "users");
/// Users, rights, tokens, and backups.
pub const USERS: RouteSubject = RouteSubject::Always(Subject::Users, "users");
/// The first administrator.
pub const FIRST_ADMINISTRATOR: RouteSubject = RouteSubject::Always(Subject::FirstAdministrator, "users");
/// The password of one user.
pub const PASSWORD: RouteSubject = RouteSubject::Password;
/// The list of namespaces.
pub const NAMESPACES: RouteSubject = RouteSubject::Always(Subject::Namespaces, "namespaces");
/// Services of one namespace. The handler must filter them.
pub const SERVICES: RouteSubject = RouteSubject::Services;
/// Services of the namespace in `namespaceId`, or of all. The handler must filter them.
pub(crate) const ANY_SERVICES: RouteSubject = RouteSubject::FirstOf(&[
    SERVICES,
    RouteSubject::Always(Subject::Services(None), "all services"),
]);
/// Configurations of one namespace. The handler must filter them.
pub const CONFIGURATIONS: RouteSubject = RouteSubject::Configurations;
/// Configurations of any namespace. The handler must filter them.
pub(crate) const ANY_CONFIGURATIONS: RouteSubject =
    RouteSubject::Always(Subject::Configurations(None), "all configurations");
/// One MCP server.
pub(crate) const MCP_SERVER: RouteSubject = RouteSubject::Ai(Some("mcpName"));
/// One agent.
pub(crate) const AGENT: RouteSubject = RouteSubject::Ai(Some("agentName"));
/// One prompt.
pub(crate) const PROMPT: RouteSubject = RouteSubject::Ai(Some("promptKey"));
/// One skill, as the admin paths name it.
pub(crate) const SKILL: RouteSubject = RouteSubject::Ai(Some("skillName"));
/// One skill, as a download names it.
pub(crate) const SKILL_BY_NAME: RouteSubject = RouteSubject::Ai(Some("name"));
/// MCP servers, agents, prompts or skills of one namespace. The handler must filter them.
pub(crate) const AI_RESOURCES: RouteSubject = RouteSubject::Ai(None);
/// One service.
pub const SERVICE: RouteSubject = RouteSubject::Service;
/// One service, named by `key`.
pub(crate) const SERVICE_BY_KEY: RouteSubject = RouteSubject::ServiceByKey;
/// One configuration.
pub const CONFIGURATION: RouteSubject = RouteSubject::Configuration;
/// Many configurations when a parameter such as `search` says so, or else one.
pub const ONE_OR_MANY: RouteSubject = RouteSubject::FirstOf(&[CONFIGURATIONS, CONFIGURATION]);
/// The target of a clone. The handler must check each original and each copy.
pub const CLONE_TARGET: RouteSubject = RouteSubject::CloneTarget(configs::transfer::clone_target);
/// The same at the path for consoles.
pub(crate) const CONSOLE_CLONE_TARGET: RouteSubject =
    RouteSubject::CloneTarget(configs::transfer::console_clone_target);
/// [`CLONE_TARGET`] with `clone=true`, or else [`ONE_OR_MANY`].
pub(crate) const CLONED_OR_PUBLISHED: RouteSubject = RouteSubject::FirstOf(&[CLONE_TARGET, ONE_OR_MANY]);
/// The namespace in `namespaceId`, or the default one.
pub const NAMESPACE: RouteSubject = RouteSubject::Namespace("namespaceId");
/// The namespace in `customNamespaceId`.
pub(crate) const CUSTOM_NAMESPACE: RouteSubject = RouteSubject::Namespace("customNamespaceId");
/// The namespace in `namespace`.
pub(crate) const NAMED_NAMESPACE: RouteSubject = RouteSubject::Namespace("namespace");
/// The service in `serviceName`, or all.
pub(crate) const SERVICE_OR_ALL: RouteSubject = RouteSubject::FirstOf(&[SERVICE, CLUSTER]);
/// The service in `serviceName`, or a whole namespace.
pub(crate) const SERVICE_OR_NAMESPACE: RouteSubject = RouteSubject::FirstOf(&[SERVICE, NAMESPACE]);

impl RouteVerb {
    /// All verbs that requests can have.
    pub fn verbs(&self) -> &[Verb] {
        match self {
            RouteVerb::Always(verb) => std::slice::from_ref(verb),
            RouteVerb::Depends { verbs, .. } => verbs,
        }
    }

    /// The verb of one request. `params` is `None` when the parameters cannot be read.
    pub fn verb(&self, app: &HttpApp, params: Option<&Params>) -> Verb {
        match (self, params) {
            (RouteVerb::Always(verb), _) => *verb,
            (RouteVerb::Depends { choose, .. }, Some(params)) => choose(app, params),
            (RouteVerb::Depends { verbs, .. }, None) => verbs.first().copied().unwrap_or(Verb::Write),
        }
    }
}

impl RouteSubject {
    /// The kinds of subjects that requests can have, as names for the OpenAPI document.
    pub fn kinds(&self) -> Vec<&'static str> {
        match self {
            RouteSubject::Always(_, name) => vec![name],
            RouteSubject::Services => vec!["services"],
            RouteSubject::Configurations | RouteSubject::CloneTarget(_) => vec!["configurations"],
            RouteSubject::Ai(_) => vec!["ai"],
            RouteSubject::Password => vec!["users"],
            RouteSubject::Service | RouteSubject::ServiceByKey => vec!["service"],
            RouteSubject::Configuration => vec!["configuration"],
            RouteSubject::Namespace(_) => vec!["namespace"],
            RouteSubject::FirstOf(rules) => {
                let mut kinds: Vec<_> = rules.iter().flat_map(RouteSubject::kinds).collect();
                kinds.dedup();
                kinds
            }
        }
    }

    /// The subject of one request.
    pub fn subject<'a>(&self, params: &'a Params) -> Subject<'a> {
        let given = |name| params.get(name).unwrap_or_default();
        match self {
            RouteSubject::Always(subject, _) => *subject,
            RouteSubject::Services => Subject::Services(Some(params.namespace())),
            RouteSubject::Configurations => {
                let namespace = params.first(&["namespace", "tenant", "namespaceId"]);
                Subject::Configurations(params.get("ids").is_none().then(|| namespace.unwrap_or_default()))
            }
            RouteSubject::CloneTarget(target) => {
                Subject::Configurations(Some(target(params).unwrap_or_default()))
            }
            RouteSubject::Ai(name) => match name.and_then(|name| params.get(name)) {
                Some(name) => Subject::AiResource {
                    namespace: params.namespace(),
                    name,
                },
                None => Subject::AiResources(params.namespace()),
            },
            RouteSubject::Password => Subject::Password(params.exact("username").unwrap_or_default()),
            RouteSubject::Service => Subject::Service {
                namespace: given("namespaceId"),
                group: given("groupName"),
                name: given("serviceName"),
            },
            RouteSubject::ServiceByKey => {
                let key = given("key");
                let (namespace, name) = key.split_once("##").unwrap_or(("", key));
                Subject::Service {
                    namespace,
                    group: "",
                    name,
                }
            }
            RouteSubject::Configuration => configs::subject(params),
            RouteSubject::Namespace(name) => Subject::Namespace(given(name)),
            RouteSubject::FirstOf(rules) => {
                let named = rules.iter().find(|rule| rule.is_named(params));
                let rule = named.or(rules.last());
                rule.map_or(Subject::Cluster, |rule| rule.subject(params))
            }
        }
    }

    fn is_named(&self, params: &Params) -> bool {
        match self {
            RouteSubject::Always(..) | RouteSubject::Ai(_) | RouteSubject::Password => true,
            RouteSubject::Services => params.get("namespaceId").is_some(),
            RouteSubject::Configurations => params
                .first(&["search", "export", "exportV2", "import", "clone", "delType"])
                .is_some(),
            RouteSubject::CloneTarget(_) => matches!(params.choice("clone", false), Ok(true)),
            RouteSubject::Service => params.has("serviceName"),
            RouteSubject::ServiceByKey => params.has("key"),
            RouteSubject::Configuration => params.get("dataId").is_some(),
            RouteSubject::Namespace(name) => params.get(name).is_some(),
            RouteSubject::FirstOf(rules) => rules.iter().any(|rule| rule.is_named(params)),
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::http::request::params::BodyKind;

    fn about(rule: RouteSubject, query: &str) -> String {
        let params = Params::read(query, &Bytes::new(), &BodyKind::Form).unwrap();
        match rule.subject(&params) {
            Subject::Cluster => "all".into(),
            Subject::Namespace(id) => format!("namespace {id}"),
            Subject::Configuration {
                namespace,
                group,
                data_id,
            } => format!("configuration {namespace}/{group}/{data_id}"),
            Subject::Service {
                namespace,
                group,
                name,
            } => format!("{namespace}/{group}/{name}"),
            other => other.to_string(),
        }
    }

    #[test]
    fn a_subject_is_what_the_request_names() {
        let names = "namespaceId=dev&groupName=g&serviceName=s&key=a%23%23g%40%40s&customNamespaceId=new";
        for (rule, query, subject) in [
            (CLUSTER, names, "all"),
            (SERVICE, names, "dev/g/s"),
            (SERVICE, "", "//"),
            (SERVICE_BY_KEY, names, "a//g@@s"),
            (SERVICE_BY_KEY, "key=g%40%40s", "//g@@s"),
            (NAMESPACE, names, "namespace dev"),
            (NAMESPACE, "", "namespace "),
            (CUSTOM_NAMESPACE, names, "namespace new"),
            (ANY_SERVICES, names, "dev:*:naming/*"),
            (ANY_SERVICES, "serviceName=s", "*:*:naming/*"),
            (SERVICE_OR_ALL, names, "dev/g/s"),
            (SERVICE_OR_ALL, "namespaceId=dev", "all"),
            (SERVICE_OR_NAMESPACE, names, "dev/g/s"),
            (SERVICE_OR_NAMESPACE, "namespaceId=dev", "namespace dev"),
            (SERVICE_OR_NAMESPACE, "", "namespace "),
            (CONFIGURATION, "tenant=t&group=g&dataId=d", "configuration t/g/d"),
            (
                CONFIGURATION,
                "namespaceId=n&group=g&groupName=other&dataId=d",
                "configuration n/g/d",
            ),
            (ONE_OR_MANY, "tenant=t&dataId=d&search=blur", "t:*:config/*"),
            (ONE_OR_MANY, "tenant=t&delType=ids&ids=1", "*:*:config/*"),
            (
                CLONED_OR_PUBLISHED,
                "clone=true&tenant=t&namespace=n",
                "t:*:config/*",
            ),
            (
                CLONE_TARGET,
                "namespaceId=dev&targetNamespaceId=",
                "dev:*:config/*",
            ),
        ] {
            assert_eq!(about(rule, query), subject, "{query}");
        }
    }
}
