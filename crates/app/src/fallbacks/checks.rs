//! What a fallback rule must satisfy.

use std::collections::BTreeSet;

use rollcall_api_types::ApiError;
use rollcall_consensus::parts::fallbacks::{Key, Rule};

use crate::application::Application;
use crate::naming::names;
use crate::production_mark;

/// Largest number of sources of a rule.
const MAX_SOURCES: usize = 16;
/// Largest value of `minInstances`.
const MAX_MIN_INSTANCES: u32 = 100_000;

/// Checks all that does not depend on the state of the cluster.
pub(crate) fn check_form(key: &Key, rule: &Rule) -> Result<(), ApiError> {
    check_place(&key.namespace, key.group.as_deref())?;
    if let Some(service) = &key.service {
        let name = service.strip_suffix('*').unwrap_or(service);
        if name.contains('*') {
            return Err(ApiError::invalid(
                "service",
                format_args!("{service:?} has a * before its end"),
            ));
        }
        names::name_in("service", name)?;
    }
    if !(1..=MAX_MIN_INSTANCES).contains(&rule.min_instances) {
        return Err(ApiError::invalid(
            "minInstances",
            format_args!("want a number from 1 to {MAX_MIN_INSTANCES}"),
        ));
    }
    if rule.sources.len() > MAX_SOURCES {
        return Err(ApiError::invalid(
            "sources",
            format_args!("want at most {MAX_SOURCES}"),
        ));
    }
    let mut places = BTreeSet::new();
    for (namespace, group) in &rule.sources {
        let source = group
            .as_ref()
            .map_or_else(|| namespace.to_string(), |group| format!("{namespace}/{group}"));
        let refusal = |why: &str| ApiError::invalid("sources", format_args!("{source:?}: {why}"));
        check_place(namespace, group.as_deref()).map_err(|error| refusal(&error.message))?;
        let place = (namespace, group.as_ref().or(key.group.as_ref()));
        if place == (&key.namespace, key.group.as_ref()) {
            return Err(refusal("it is the rule's own place"));
        }
        if !places.insert(place) {
            return Err(refusal("it repeats an earlier source"));
        }
    }
    Ok(())
}

fn check_place(namespace: &str, group: Option<&str>) -> Result<(), ApiError> {
    if names::namespace(namespace)? != namespace {
        return Err(ApiError::invalid("namespace", "it must have no blanks"));
    }
    group.map(names::group).transpose().map(drop)
}

/// Refuses a namespace that is probably mistyped and, unless forced, a link into or out of production.
pub(super) fn check_namespaces(
    app: &Application,
    key: &Key,
    rule: &Rule,
    is_forced: bool,
) -> Result<(), ApiError> {
    let own = &key.namespace;
    let sources = rule.sources.iter().map(|(id, _)| ("sources", id));
    let is_production = production_mark::is_set(app.executor(), own);
    for (field, id) in std::iter::once(("namespace", own)).chain(sources) {
        if !app.namespaces().exists(id) {
            let why = format!("there is no namespace {id}; `rollcall namespaces` lists and adds them");
            return Err(ApiError::not_found(why).at(field));
        }
        if !is_forced && production_mark::is_set(app.executor(), id) != is_production {
            let marked = if is_production { own } else { id };
            let why = format!(
                "calls in {own} would go to {id}, and only {marked} is marked as production; --force allows that"
            );
            return Err(ApiError::conflict(why).at("force"));
        }
    }
    Ok(())
}
