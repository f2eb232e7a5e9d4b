//! What `why`, `subscribers` and the changes of instances say at the source of a fallback rule.

use rollcall_api_types::Limit;
use rollcall_api_types::events::{SubjectFilter, Why, WhyQuery};
use rollcall_api_types::fallbacks::{Fallback, FallbacksQuery, ListFallbacks};
use rollcall_api_types::naming::{ServiceLending, ServiceSelector};

use super::selection::{quoted, short_name};
use crate::connection::Refusal;
use crate::invocation::Invocation;
use crate::output::counted;

/// Largest number of rules that are named for a whole namespace.
const NAMED_MAX: usize = 10;

fn named(rules: &[Fallback]) -> String {
    let mut labels = Vec::from_iter(rules.iter().take(NAMED_MAX).map(ToString::to_string));
    labels.extend((rules.len() > NAMED_MAX).then(|| format!("and {} more", rules.len() - NAMED_MAX)));
    let noun = if rules.len() == 1 { "rule" } else { "rules" };
    format!("the fallback {noun} {}", labels.join(", "))
}

/// The sentences of `why`.
pub(crate) fn explanation(lending: &ServiceLending) -> Vec<String> {
    let ServiceLending {
        service,
        active,
        idle,
        unnamed,
    } = lending;
    let lines = [
        (!active.is_empty()).then(|| {
            format!(
                "Its instances are lent now by {}; `rollcall subscribers -A {}` includes the borrowers.",
                named(active),
                quoted(&service.name)
            )
        }),
        (!idle.is_empty()).then(|| format!("It stands by for {}, and lends nothing there now.", named(idle))),
        (*unnamed > 0).then(|| {
            format!(
                "It is a source of {} not shown here.",
                counted(*unnamed, "fallback rule")
            )
        }),
    ];
    lines.into_iter().flatten().collect()
}

/// The same in one line that names the service.
pub(super) fn warning(lending: &ServiceLending) -> String {
    format!(
        "warning: {} in namespace {} is a source of fallbacks. {}",
        short_name(&lending.service),
        lending.service.namespace,
        explanation(lending).join(" ")
    )
}

/// Warns of the callers that a list of the subscribers of one namespace lacks.
pub(super) async fn warnings(call: &Invocation, services: &ServiceSelector) -> Result<Vec<String>, Refusal> {
    let Some(namespace) = &services.namespace else {
        return Ok(Vec::new());
    };
    if services.name.as_ref().is_some_and(|name| !name.contains('*')) {
        let subject = SubjectFilter {
            namespace: Some(namespace.clone()),
            group: services.group.clone(),
            name: services.name.clone(),
            ..SubjectFilter::default()
        };
        let query = WhyQuery {
            subject,
            limit: Limit::default(),
        };
        let found = call.connection.call::<Why>(&query, &()).await?.services;
        return Ok(found.iter().flat_map(|it| &it.lending).map(warning).collect());
    }
    let query = FallbacksQuery::default();
    let mut rules = call
        .connection
        .list::<ListFallbacks, Fallback>(&query, usize::MAX)
        .await?
        .items;
    rules.retain(|rule| rule.sources.iter().any(|source| source.namespace == *namespace));
    Ok(Vec::from_iter((!rules.is_empty()).then(|| {
        format!(
            "warning: {namespace} is a source of {}. `rollcall subscribers -A` includes the borrowers, and `rollcall status` shows what production borrows now",
            named(&rules)
        )
    })))
}
