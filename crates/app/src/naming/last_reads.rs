//! Collects the last reads of services from all members.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use rollcall_api_types::naming::{LastRead, ReadProtocol, ServiceReads, ServiceSelector};
use rollcall_api_types::{ApiError, ColdSort, Page, Time};
use rollcall_core::registry::{ReadOver, Service};
use rollcall_node::rights::Scope;
use serde::{Deserialize, Serialize};

use crate::application::Application;
use crate::naming::filters::ServiceFilter;
use crate::request::member_questions::{Question, ask_all};
use crate::request::names;
use crate::request::sender::Sender;

/// Largest number of services in a response.
const SERVICES_MAX: usize = 100;

/// The last reads of the services with a name that the sender may see.
///
/// # Errors
/// The name is missing or wrong.
pub async fn list(
    app: &Application,
    sender: &Sender,
    selector: &ServiceSelector,
) -> Result<Page<ServiceReads>, ApiError> {
    if selector.name.is_none() {
        return Err(ApiError::invalid("name", "it is required"));
    }
    let parts = ask_all(app, sender, LastReadsHere(ServiceFilter::read(selector)?)).await;
    let mut all = BTreeMap::<_, ServiceReads>::new();
    let found = parts.answers.into_iter().flat_map(|(_, part)| part);
    for part in found.filter(|part| sender.scope.shows(&names::known_key(&part.service))) {
        let known = all.entry(part.service.clone()).or_insert_with(|| part.clone());
        known.since = known.since.max(part.since);
        known.reads.extend(part.reads);
        known
            .reads
            .cold_sort_by_key(|read| (read.protocol, Reverse(read.time)));
        known.reads.dedup_by_key(|read| read.protocol);
    }
    Ok(Page {
        missing: parts.missing,
        ..Page::whole(all.into_values().take(SERVICES_MAX).collect())
    })
}

/// Asks a member for its last reads of some services.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct LastReadsHere(ServiceFilter);

impl Question for LastReadsHere {
    const NAME: &'static str = "lastReads";
    type Answer = Vec<ServiceReads>;

    async fn answer(self, app: &Application, scope: Scope) -> Self::Answer {
        let reading = app.scans().page(move |node, _| {
            let keys = self.0.walk(node, &scope, "").take(SERVICES_MAX);
            keys.filter_map(|key| Some(reads_of(&*node.registry().service(&key)?)))
                .collect()
        });
        reading.await
    }
}

fn reads_of(service: &Service) -> ServiceReads {
    let reads = service
        .last_reads
        .all()
        .into_iter()
        .map(|(over, from, time)| LastRead {
            protocol: match over {
                ReadOver::Http => ReadProtocol::Http,
                ReadOver::Grpc => ReadProtocol::Grpc,
                ReadOver::Dns => ReadProtocol::Dns,
            },
            time: Time(time.0),
            ip: from.to_canonical().to_string(),
        });
    ServiceReads {
        service: names::name_of(&service.key),
        since: Time(service.known_since().0),
        reads: reads.collect(),
    }
}
