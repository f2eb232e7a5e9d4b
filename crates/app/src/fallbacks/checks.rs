//! What a fallback rule must satisfy.

use std::collections::BTreeSet;

use rollcall_api_types::ApiError;
use rollcall_api_types::fallbacks::FallbackSource;
use rollcall_api_types::sites::check_site_name;
use rollcall_consensus::parts::fallbacks::{Key, StoredFallback};
use rollcall_core::RemoteNamespace;

use crate::application::Application;
use crate::namespaces::production_flag;
use crate::request::{names, value_errors};

/// Largest number of sources of a rule.
const MAX_SOURCES: usize = 16;
/// Largest value of `minInstances`.
const MAX_MIN_INSTANCES: u32 = 100_000;

/// Checks all that does not depend on the state of the cluster.
pub(crate) fn check_form(key: &Key, rule: &StoredFallback) -> Result<(), ApiError> {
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
        return Err(value_errors::out_of_range("minInstances", 1, MAX_MIN_INSTANCES));
    }
    if rule.sources.len() > MAX_SOURCES {
        return Err(value_errors::too_many("sources", MAX_SOURCES));
    }
    let mut places = BTreeSet::new();
    for (namespace, group) in &rule.sources {
        let source = FallbackSource {
            namespace: namespace.to_string(),
            group: group.as_deref().map(str::to_owned),
        };
        let refusal =
            |why: &str| ApiError::invalid("sources", format_args!("{:?}: {why}", source.to_string()));
        check_source(&source).map_err(|error| refusal(&error.message))?;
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

fn check_source(source: &FallbackSource) -> Result<(), ApiError> {
    check_place(source.unqualified_namespace(), source.group.as_deref())?;
    source.site().map_or(Ok(()), |site| check_site_name("site", site))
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
    rule: &StoredFallback,
    is_forced: bool,
) -> Result<(), ApiError> {
    let own = &key.namespace;
    let sources = rule.sources.iter().map(|(id, _)| ("sources", id));
    let is_production = production_flag::is_set(app.executor(), own);
    for (field, id) in std::iter::once(("namespace", own)).chain(sources) {
        let mark = mark_of(app, id).map_err(|error| error.at(field))?;
        if is_forced || mark == Some(is_production) {
            continue;
        }
        let marked = if is_production { own } else { id };
        let risk = match mark {
            Some(_) => format!("only {marked} is marked as production"),
            None => "this node has not heard yet whether that is marked as production".to_owned(),
        };
        let why = format!("calls in {own} would go to {id}, and {risk}; --force allows that");
        return Err(ApiError::conflict(why).at("force"));
    }
    Ok(())
}

/// The production mark of a namespace that must exist. `None` if its site has not sent one.
fn mark_of(app: &Application, id: &str) -> Result<Option<bool>, ApiError> {
    let Some(remote) = RemoteNamespace::parse(id) else {
        if !app.namespaces().exists(id) {
            let hint =
                site_hint(app, id).unwrap_or_else(|| "`rollcall namespaces` lists and adds them".into());
            return Err(ApiError::not_found(format!("there is no namespace {id}; {hint}")));
        }
        return Ok(Some(production_flag::is_set(app.executor(), id)));
    };
    let RemoteNamespace { namespace, site } = &remote;
    match app.site_rows().get(site) {
        Some(row) if row.namespaces.contains(namespace) => Ok(app.site_polls().production_flag(&remote)),
        Some(row) => Err(ApiError::not_found(format!(
            "the site {site} is not set with the namespace {namespace}, only with {}; run `rollcall sites set` with all of them",
            row.namespaces.join(", ")
        ))),
        None => {
            let hint = site_hint(app, namespace).unwrap_or_else(|| "`rollcall sites set` adds one".into());
            Err(ApiError::not_found(format!("there is no site {site}; {hint}")))
        }
    }
}

/// The right spelling, if a site's name stands in the place of a namespace.
fn site_hint(app: &Application, name: &str) -> Option<String> {
    let site = app.site_rows().get(&name.into())?;
    Some(format!(
        "a source at the site {name} is written as {}@{name}",
        site.namespaces.first()?
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(namespace: &str, sources: &[&str]) -> Result<(), ApiError> {
        let key = Key {
            namespace: namespace.into(),
            group: None,
            service: None,
        };
        let rule = StoredFallback {
            sources: sources.iter().map(|&id| (id.into(), None)).collect(),
            min_instances: 1,
        };
        check_form(&key, &rule)
    }

    #[test]
    fn only_a_source_may_name_a_site() {
        assert_eq!(check("prod", &["prod@west", "prod@north", "dev"]), Ok(()));
        assert!(check("prod@west", &["prod"]).is_err());
        assert!(check("prod", &["prod@west", "prod@west"]).is_err());
        for source in ["prod@", "@west", "prod@West", "prod @west", "prod@west@north"] {
            assert!(check("prod", &[source]).unwrap_err().message.contains(source));
        }
    }
}
