//! Lets `why` take the name of an MCP server or an agent.

use std::collections::BTreeSet;

use rollcall_ai::AiKind;
use rollcall_api_types::ApiError;
use rollcall_api_types::events::{Explanation, SubjectFilter, WhyQuery};
use rollcall_core::ServiceKey;

use super::queries::{self, AiSelector};
use crate::application::Application;
use crate::request::sender::Sender;
use crate::why;

/// Largest number of services of other versions in an explanation.
const MAX_OTHERS: usize = 8;

/// As [`why::explain`], and also for the endpoints of the latest version of a server or agent with that name. If that has
/// none, it adds the versions that do.
pub async fn explain(app: &Application, sender: &Sender, query: WhyQuery) -> Result<Explanation, ApiError> {
    let limit = query.limit.get();
    let mut found = why::explain(app, sender, query.clone()).await;
    for service in services(app, sender, &query.subject).await {
        let mut query = query.clone();
        query.subject.namespace = Some(service.namespace().into());
        query.subject.group = Some(service.group().into());
        query.subject.name = Some(service.name().into());
        let more = why::explain(app, sender, query).await?;
        // The name of an agent may have blanks, which no service may.
        let Ok(all) = &mut found else {
            found = Ok(more);
            continue;
        };
        all.total += more.total;
        all.items.extend(more.items);
        all.services.extend(more.services);
        all.refusals.extend(more.refusals);
        all.similar.clear();
        all.items.truncate(limit);
    }
    found
}

async fn services(app: &Application, sender: &Sender, subject: &SubjectFilter) -> Vec<ServiceKey> {
    let mut services = Vec::new();
    let (Some(namespace), None, Some(name)) = (&subject.namespace, &subject.group, &subject.name) else {
        return services;
    };
    for kind in [AiKind::Mcp, AiKind::Agent] {
        if let Ok(wanted) = AiSelector::new(kind, namespace, (name, ""), "")
            && let Ok(entry) = queries::entry(app, sender, &wanted).await
            && let Ok(latest) = app.ai().version(&entry, "").await
        {
            let has_endpoints =
                |service: &ServiceKey| !queries::endpoints(app, sender, &entry, service).is_empty();
            let own = latest.definition.services();
            let is_served = own.iter().any(has_endpoints);
            services.extend(own);
            if !is_served {
                let all = app.ai().references(&entry).await.unwrap_or_default();
                let others = all.into_iter().flat_map(|one| one.services).filter(has_endpoints);
                services.extend(others.collect::<BTreeSet<_>>().into_iter().take(MAX_OTHERS));
            }
        }
    }
    services.retain(|service| (service.namespace(), service.name()) != (namespace.as_str(), name.as_str()));
    services
}
