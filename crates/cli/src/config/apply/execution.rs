//! Makes the changes of a plan, with the requests of `put`, `remove`, `proposal open` and `rollout start`.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

use futures_util::stream::{self, StreamExt};
use reqwest::StatusCode;
use rollcall_api_types::configurations::{
    Baseline, BaselinesBody, MAX_BASELINES, NamedBaseline, PublishBody, PublishConfiguration,
    RemoveConfiguration, RemoveQuery, SetBaselines,
};
use rollcall_api_types::review::{ProposalQuery, RejectProposal, RejectionBody, WithdrawProposal};
use rollcall_api_types::rollouts::{ControlRollout, RolloutAction, RolloutControl};
use rollcall_api_types::{InNamespace, Name, U64};

use super::decision::{Ending, Step, settled};
use super::item::Item;
use super::together;
use crate::config::change_set::Route;
use crate::connection::{CONCURRENT_REQUESTS, Refusal};
use crate::invocation::Invocation;
use crate::output::note;
use crate::progress::Progress;

/// Stores each change as begun. This needs the right to write all of them, so a missing right publishes nothing.
pub(super) async fn begin(call: &Invocation, items: &[Item]) -> Result<(), Refusal> {
    // These come first, as only the former baseline tells which proposals and rollouts are those of a run.
    let mut ended = BTreeSet::new();
    for Item { name, endings, .. } in items {
        for ending in endings.iter().filter(|ending| ended.insert(ending.id())) {
            end(call, name, *ending).await.map_err(|refusal| Refusal {
                text: format!("cannot {ending} for {name}: {}", refusal.text),
                ..refusal
            })?;
        }
    }
    let mut begun = Vec::new();
    let mut aliases = Vec::new();
    for item in items {
        let facts = &item.target.facts;
        let baseline = facts.baseline_for(item.step, &item.endings);
        let new_owner = item.owner.as_ref().filter(|owner| **owner != item.target.owner);
        match new_owner.filter(|_| baseline != Baseline::default()) {
            _ if item.step == Step::Change || baseline != facts.baseline => begun.push(owned(item, baseline)),
            Some(owner) if owner.source.is_some() => begun.push(owned(item, baseline)),
            Some(_) => aliases.push(owned(item, baseline)),
            None => {}
        }
    }
    store(call, begun).await?;
    match store(call, aliases).await {
        // Without a source, unchanged files need only the right to read.
        Err(refusal) if refusal.status == Some(StatusCode::FORBIDDEN) => {
            note(format_args!(
                "warning: cannot store for which namespace the folder stands: {refusal}"
            ));
            Ok(())
        }
        stored => stored,
    }
}

fn owned(item: &Item, baseline: Baseline) -> (&Name, Baseline) {
    let owner = item.owner.clone();
    (&item.name, Baseline { owner, ..baseline })
}

async fn end(call: &Invocation, name: &Name, ending: Ending) -> Result<(), Refusal> {
    let connection = &call.connection;
    let proposal = |id| ProposalQuery {
        name: name.clone(),
        id,
    };
    let done = match ending {
        Ending::Withdraw(id) => {
            connection.call::<WithdrawProposal>(&proposal(id), &()).await?;
            format!("withdrew proposal {id}")
        }
        Ending::Reject(id) => {
            let remark = Some("the folder of `config apply` no longer has this change".to_owned());
            connection
                .call::<RejectProposal>(&proposal(id), &RejectionBody { remark })
                .await?;
            format!("rejected proposal {id}")
        }
        Ending::Abort(id) => {
            let action = RolloutAction::Abort;
            connection
                .call::<ControlRollout>(name, &RolloutControl { id, action })
                .await?;
            format!("aborted rollout {id}")
        }
    };
    note(format_args!("{done} for {name}, which an earlier run had opened"));
    Ok(())
}

/// Makes the changes, gives each item its result, and stores those that are done.
pub(super) async fn finish(
    call: &Invocation,
    items: &mut [Item],
    why: Option<&str>,
    is_set: bool,
) -> Result<(), Refusal> {
    match items.iter().filter(|item| item.step == Step::Change).count() {
        2.. if is_set => change_all(call, items, why).await,
        n_changes => change_each(call, items, why, n_changes).await,
    }
    let done = items.iter().filter(|item| matches!(item.result, Some(Ok(_))));
    let baselines = done.map(|item| {
        let facts = &item.target.facts;
        let baseline = match item.route {
            Route::Direct => settled(facts.file.as_ref()),
            Route::Proposal | Route::Rollout => Baseline {
                submitted: true,
                ..facts.baseline_for(Step::Change, &[])
            },
        };
        owned(item, baseline)
    });
    store(call, baselines.collect()).await
}

async fn change_all(call: &Invocation, items: &mut [Item], why: Option<&str>) {
    let set = together::set_of(items.iter(), why);
    let changes = Vec::from_iter(items.iter_mut().filter(|item| item.step == Step::Change));
    let route = changes.first().map_or(Route::Direct, |item| item.route);
    let result = set.submit(&call.connection, route, None).await;
    for (item, index) in changes.into_iter().zip(0..) {
        item.change = result.as_ref().ok().copied().filter(|_| route == Route::Direct);
        item.result = Some(result.clone().map(|id| match route {
            Route::Direct => item.target.content.as_ref().map(|_| U64(id.0 + index)),
            Route::Proposal | Route::Rollout => Some(id),
        }));
    }
}

async fn change_each(call: &Invocation, items: &mut [Item], why: Option<&str>, n_changes: usize) {
    let progress = &RefCell::new(Progress::new("Applied", Some(n_changes as u64)));
    let is_stopped = &Cell::new(false);
    // Removals come last, so that a renamed configuration always exists under one of its names.
    for removes in [false, true] {
        let changes = items
            .iter_mut()
            .filter(|item| item.step == Step::Change && item.removes_at_once() == removes);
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
        if items
            .iter()
            .any(|item| item.is_creation() && matches!(item.result, Some(Err(_))))
        {
            break;
        }
    }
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
    let base_version = item.base_version();
    Ok(match (item.route, target.content.clone()) {
        (Route::Proposal, _) | (Route::Rollout, Some(_)) => {
            let set = together::set_of([item].into_iter(), note.as_deref());
            Some(set.submit(connection, item.route, None).await?)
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
pub(super) async fn store(call: &Invocation, baselines: Vec<(&Name, Baseline)>) -> Result<(), Refusal> {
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
