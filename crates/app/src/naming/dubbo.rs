//! The names to which a healthy Dubbo subscribes although nobody registers them.
//!
//! Providers register `providers:INTERFACE:VERSION:GROUP`. Dubbo also subscribes to an older spelling without the empty parts.
//! And a consumer of Dubbo 3 subscribes to the interface even if the providers register only their application.

use std::collections::BTreeSet;

use rollcall_api_types::naming::{Problem, ProblemKind};
use rollcall_core::sdk::is_key_of_dubbo;
use rollcall_core::{ConfigurationKey, Instance, ServiceKey};
use rollcall_node::Node;
use rollcall_node::rights::Scope;

use crate::application::Application;
use crate::naming::borrowed::borrows;
use crate::naming::rows::has_instances;
use crate::request::names;

const PREFIX: &str = "providers:";
/// The group of the configurations in which Dubbo 3 lists the applications of each interface, with commas between them.
const MAPPING_GROUP: &str = "mapping";
/// Size of the largest such list that is read, in bytes.
const MAX_MAPPING: u64 = 4_096;

/// True for an instance of Dubbo.
pub(crate) fn has_registered(instance: &Instance) -> bool {
    instance.metadata.iter().any(|(key, _)| is_key_of_dubbo(key))
}

/// The names of which this one may be the older spelling.
fn full_names(service: &ServiceKey) -> Vec<ServiceKey> {
    let Some(rest) = service.name().strip_prefix(PREFIX) else {
        return Vec::new();
    };
    let named =
        |rest: String| ServiceKey::new(service.namespace(), service.group(), &format!("{PREFIX}{rest}"));
    match rest.split_once(':') {
        None => vec![named(format!("{rest}::"))],
        Some((_, part)) if part.contains(':') => Vec::new(),
        Some((interface, part)) => vec![named(format!("{rest}:")), named(format!("{interface}::{part}"))],
    }
}

/// True for a service with instances, registered or borrowed.
fn is_provided(node: &Node, service: &ServiceKey) -> bool {
    has_instances(node.registry(), service) || borrows(node, service)
}

/// The service with instances of which this name is the older spelling.
pub(crate) fn registered_name(node: &Node, service: &ServiceKey) -> Option<ServiceKey> {
    full_names(service)
        .into_iter()
        .find(|full| is_provided(node, full))
}

/// Leaves a missing provider one problem, and a running one none. An interface that is mapped to an application stays as a
/// note, because a consumer of Dubbo 2, or of another version of the interface, does lack it.
pub(crate) async fn excuse(app: &Application, scope: &Scope, problems: &mut Vec<Problem>) {
    let node = app.executor().node();
    let service_of = |problem: &Problem| problem.subject.as_ref().map(names::known_key);
    let unregistered = |problem: &Problem| service_of(problem).filter(|_| problem.unregistered);
    let down = problems
        .iter()
        .filter(|problem| problem.kind == ProblemKind::NoHealthyInstance);
    let down: BTreeSet<_> = down.filter_map(service_of).collect();
    let is_known = |service: &ServiceKey| down.contains(service) || is_provided(node, service);
    problems.retain(|problem| {
        unregistered(problem).is_none_or(|service| !full_names(&service).iter().any(is_known))
    });
    for problem in problems {
        if let Some(service) = unregistered(problem)
            && let Some(applications) = applications_of(app, scope, &service).await
            && applications.iter().any(is_known)
        {
            problem.kind = ProblemKind::InterfaceUnregistered;
            problem.code = problem.kind.into();
            problem.unregistered = false;
        }
    }
}

/// The applications to which an interface is mapped, as far as the caller may know.
async fn applications_of(app: &Application, scope: &Scope, service: &ServiceKey) -> Option<Vec<ServiceKey>> {
    let interface = service.name().strip_prefix(PREFIX)?.split(':').next()?;
    let key = ConfigurationKey::new(service.namespace(), MAPPING_GROUP, interface);
    let releases = app.configurations().table().releases(&key);
    let mapping = releases
        .formal()
        .filter(|mapping| mapping.size <= MAX_MAPPING && scope.shows(&key))?;
    let text = app.configurations().texts.text(mapping.version).await.ok()?;
    let names = str::from_utf8(&text).ok()?.split(',');
    let all = names.map(|name| ServiceKey::new(service.namespace(), service.group(), name.trim()));
    Some(all.filter(|application| scope.shows(application)).collect())
}
