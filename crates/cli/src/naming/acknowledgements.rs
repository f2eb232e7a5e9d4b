//! `--wait`: waits until the subscribers of changed services have acknowledged their lists.

use std::collections::BTreeSet;
use std::time::Duration;

use rollcall_api_types::naming::{
    ListSubscribers, PushState, ServiceSelector, SubscriberInfo, SubscribersQuery, TouchedInstances,
};
use rollcall_api_types::{Name, Page, Span};
use tokio::time::{Instant, sleep};

use super::clients::note_clients;
use super::selection::short_name;
use crate::error::CommandError;
use crate::exit_code::FAILURE;
use crate::invocation::{Invocation, Outcome};
use crate::output::{Output, counted, note};

/// Time between two looks at the subscribers.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Waits for at most `patience`. The change stays in force, whatever the outcome is.
pub(super) async fn wait(
    call: &Invocation,
    output: Output,
    touched: &TouchedInstances,
    patience: Span,
) -> Result<Outcome, CommandError> {
    let deadline = Instant::now() + Duration::from(patience);
    let mut services = Vec::from_iter(touched.instances.iter().map(|key| &key.service));
    services.dedup();
    let mut late = Page::whole(Vec::new());
    late.missing.clone_from(&touched.missing);
    for service in services {
        match late_at(call, service, deadline).await {
            Ok(page) => drop(late.append(page)),
            Err(error) => {
                note(format_args!(
                    "the change is in force, but its subscribers cannot be read: {error}"
                ));
                return Ok(Outcome {
                    output,
                    code: FAILURE,
                });
            }
        }
    }
    let mut outcome = Outcome::without(output, &late.missing);
    note_clients(late.items.iter().map(|one| {
        let finding = format!("has not acknowledged the list of {}", short_name(&one.service));
        (&one.identity, finding)
    }));
    match late.items.len() {
        0 if late.missing.is_empty() => note("all subscribers have acknowledged the list"),
        0 => note("the subscribers at the other members have acknowledged the list"),
        n_late => {
            let subscribers = counted(n_late, "subscriber");
            note(format_args!(
                "the change is in force, but has not reached {subscribers} within {patience}"
            ));
            outcome.code = FAILURE;
        }
    }
    note(
        "--wait cannot see caches in applications (35 s in Spring's load balancer), readers over DNS or without a subscription, and other sites",
    );
    Ok(outcome)
}

/// The subscribers of a service that have not had its current list at any look until the deadline. One that has gone meanwhile may hang
/// with its old list, so it stays late until it has subscribed again.
async fn late_at(
    call: &Invocation,
    service: &Name,
    deadline: Instant,
) -> Result<Page<SubscriberInfo>, CommandError> {
    let query = SubscribersQuery {
        services: ServiceSelector {
            namespace: Some(service.namespace.clone()),
            group: Some(service.group.clone()),
            name: Some(service.name.clone()),
        },
        ..SubscribersQuery::default()
    };
    let look = async || {
        let mut page = call
            .connection
            .list::<ListSubscribers, _>(&query, usize::MAX)
            .await?;
        page.items.retain(|one| one.service == *service);
        Ok::<_, CommandError>(page)
    };
    let mut late = look().await?;
    let first = BTreeSet::from_iter(late.items.iter().map(|one| one.identity.client.clone()));
    late.items.retain(|one| one.push.state != PushState::Current);
    while !late.items.is_empty() && Instant::now() < deadline {
        sleep(POLL_INTERVAL).await;
        for current in look()
            .await?
            .items
            .iter()
            .filter(|one| one.push.state == PushState::Current)
        {
            let (new, is_new) = (&current.identity, !first.contains(&current.identity.client));
            late.items.retain(|one| {
                let has_returned =
                    is_new && (&one.identity.ip, &one.identity.application) == (&new.ip, &new.application);
                one.clusters != current.clusters || !(one.identity == *new || has_returned)
            });
        }
    }
    Ok(late)
}
