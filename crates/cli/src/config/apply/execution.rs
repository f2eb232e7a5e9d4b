//! Makes the changes of a plan, with the requests of `put`, `remove`, `proposal open` and `rollout start`.

use std::cell::{Cell, RefCell};

use futures_util::stream::{self, StreamExt};
use reqwest::StatusCode;
use rollcall_api_types::configurations::{
    Baseline, BaselinesBody, MAX_BASELINES, NamedBaseline, PublishBody, PublishConfiguration,
    RemoveConfiguration, RemoveQuery, SetBaselines,
};
use rollcall_api_types::review::{OpenProposal, ProposalBody, ProposalQuery, WithdrawProposal};
use rollcall_api_types::rollouts::{RolloutBody, StartRollout};
use rollcall_api_types::{InNamespace, Name, U64};

use super::decision::{Step, settled};
use super::plan::{Item, Route};
use crate::connection::{CONCURRENT_REQUESTS, Refusal};
use crate::invocation::Invocation;
use crate::output::note;
use crate::progress::Progress;

/// Stores each change as begun. This needs the right to write all of them, so a missing right publishes nothing.
pub(super) async fn begin(call: &Invocation, items: &[Item]) -> Result<(), Refusal> {
    // These come first, as only the former baseline tells which proposals are those of a run.
    for Item {
        name, target, step, ..
    } in items
    {
        for id in target.facts.stale_proposals(*step) {
            let query = ProposalQuery {
                name: name.clone(),
                id,
            };
            call.connection.call::<WithdrawProposal>(&query, &()).await?;
            note(format_args!(
                "withdrew proposal {id} for {name}, which an earlier run had opened"
            ));
        }
    }
    let begun = items.iter().filter_map(
        |Item {
             name, target, step, ..
         }| {
            let baseline = target.facts.baseline_for(*step);
            (*step == Step::Change || baseline != target.facts.baseline).then_some((name, baseline))
        },
    );
    store(call, begun.collect()).await
}

/// Makes the changes, gives each item its result, and stores those that are done.
pub(super) async fn finish(call: &Invocation, items: &mut [Item], why: Option<&str>) -> Result<(), Refusal> {
    let changes: Vec<_> = items
        .iter_mut()
        .filter(|item| item.step == Step::Change)
        .collect();
    let progress = &RefCell::new(Progress::new("Applied", Some(changes.len() as u64)));
    let is_stopped = &Cell::new(false);
    let each = stream::iter(changes).for_each_concurrent(CONCURRENT_REQUESTS, |item| async move {
        if is_stopped.get() {
            return;
        }
        let result = change(call, item, why.map(String::from)).await;
        if result.as_ref().is_err_and(ends_the_run) {
            is_stopped.set(true);
        }
        item.result = Some(result);
        progress.borrow_mut().add(1);
    });
    each.await;
    let done = items.iter().filter(|item| matches!(item.result, Some(Ok(_))));
    let baselines = done.map(
        |Item {
             name, target, route, ..
         }| match route {
            Route::Direct => (name, settled(target.facts.file.as_ref())),
            Route::Proposal | Route::Rollout => {
                let begun = target.facts.baseline_for(Step::Change);
                (
                    name,
                    Baseline {
                        submitted: true,
                        ..begun
                    },
                )
            }
        },
    );
    store(call, baselines.collect()).await
}

/// True when all further requests would fail too.
fn ends_the_run(refusal: &Refusal) -> bool {
    refusal
        .status
        .is_none_or(|status| status.is_server_error() || status == StatusCode::UNAUTHORIZED)
}

/// Each request names the version that was compared.
async fn change(call: &Invocation, item: &Item, note: Option<String>) -> Result<Option<U64>, Refusal> {
    let (connection, name, target) = (&call.connection, &item.name, &item.target);
    let base_version = target
        .present
        .as_ref()
        .map_or(U64(0), |present| present.revision.version);
    Ok(match (item.route, target.content.clone()) {
        (Route::Proposal, content) => {
            let body = ProposalBody {
                remove: content.is_none(),
                content,
                base_version,
                note,
                ..ProposalBody::default()
            };
            Some(connection.call::<OpenProposal>(name, &body).await?.id)
        }
        (Route::Rollout, Some(content)) => {
            let body = RolloutBody {
                content,
                base_version,
                note,
                ..RolloutBody::default()
            };
            Some(connection.call::<StartRollout>(name, &body).await?.id)
        }
        (Route::Direct, Some(content)) => {
            let body = PublishBody {
                content,
                base_version,
                note,
                ..PublishBody::default()
            };
            Some(
                connection
                    .call::<PublishConfiguration>(name, &body)
                    .await?
                    .version,
            )
        }
        (_, None) => {
            let query = RemoveQuery {
                name: name.clone(),
                base_version,
                note,
            };
            connection.call::<RemoveConfiguration>(&query, &()).await?;
            None
        }
    })
}

/// Sets baselines, which are sorted by name.
async fn store(call: &Invocation, baselines: Vec<(&Name, Baseline)>) -> Result<(), Refusal> {
    let by_namespace = baselines.chunk_by(|(a, _), (b, _)| a.namespace == b.namespace);
    for batch in by_namespace.flat_map(|all| all.chunks(MAX_BASELINES)) {
        let namespace = batch
            .first()
            .map(|(name, _)| name.namespace.clone())
            .unwrap_or_default();
        let items = batch.iter().map(|(name, baseline)| NamedBaseline {
            group: name.group.clone(),
            name: name.name.clone(),
            baseline: baseline.clone(),
        });
        let body = BaselinesBody {
            items: items.collect(),
        };
        call.connection
            .call::<SetBaselines>(&InNamespace { namespace }, &body)
            .await?;
    }
    Ok(())
}
