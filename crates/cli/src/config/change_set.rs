//! Submits the changes of one or several files as one, in the way that the rules ask for.

use futures_util::stream::{self, StreamExt, TryStreamExt};
use rollcall_api_types::changes::{ChangeBody, ChangeItem, PublishChange, PublishChangeQuery};
use rollcall_api_types::review::{GetRequirements, OpenProposal, ProposalBody};
use rollcall_api_types::rollouts::{RolloutBody, StartRollout};
use rollcall_api_types::{Name, U64};

use crate::connection::{CONCURRENT_REQUESTS, Connection, Refusal};
use crate::error::CommandError;
use crate::naming::selection::short_name;

/// How a change is made. A set takes the last way that one of its files needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Route {
    Direct,
    Rollout,
    Proposal,
}

impl Route {
    /// The way for one file.
    pub(super) async fn of_file(
        connection: &Connection,
        name: &Name,
        removes: bool,
    ) -> Result<Route, Refusal> {
        let needs = connection.call::<GetRequirements>(name, &()).await?;
        Ok(match (needs.review, needs.rollout.is_some()) {
            (false, false) => Route::Direct,
            (false, true) if !removes => Route::Rollout,
            // A removal has no steps.
            _ => Route::Proposal,
        })
    }
}

/// Files of one namespace that change together.
pub(super) struct ChangeSet {
    pub namespace: String,
    pub items: Vec<ChangeItem>,
    pub note: Option<String>,
}

impl ChangeSet {
    /// Finds the way. Unless that is a proposal, whose author may lack the right to write, the node checks the whole set.
    pub(super) async fn route(&self, connection: &Connection) -> Result<Route, Refusal> {
        if connection.override_reason.is_none() {
            let of_item = async |item: &ChangeItem| {
                Route::of_file(connection, &item.name_in(&self.namespace), item.remove).await
            };
            let routes: Vec<_> = stream::iter(&self.items)
                .map(of_item)
                .buffered(CONCURRENT_REQUESTS)
                .try_collect()
                .await?;
            if routes.contains(&Route::Proposal) {
                return Ok(Route::Proposal);
            }
        }
        let query = PublishChangeQuery {
            namespace: self.namespace.clone(),
            dry_run: true,
        };
        let body = ChangeBody {
            note: self.note.clone(),
            items: self.items.clone(),
        };
        let needs = connection.call::<PublishChange>(&query, &body).await?;
        Ok(match (needs.review, needs.rollout) {
            (true, _) => Route::Proposal,
            (false, true) => Route::Rollout,
            (false, false) => Route::Direct,
        })
    }

    /// Returns the id of the change, the rollout or the proposal. A proposal closes the one that it `replaces`.
    pub(super) async fn submit(
        self,
        connection: &Connection,
        route: Route,
        replaces: Option<U64>,
    ) -> Result<U64, Refusal> {
        let ChangeSet {
            namespace,
            items,
            note,
        } = self;
        let first = items.first().cloned().unwrap_or_default().name_in(&namespace);
        Ok(match route {
            Route::Proposal => {
                let body = ProposalBody {
                    note,
                    replaces,
                    ..ProposalBody::of(items)
                };
                connection.call::<OpenProposal>(&first, &body).await?.id
            }
            Route::Rollout => {
                let body = RolloutBody {
                    note,
                    ..RolloutBody::of(items)
                };
                connection.call::<StartRollout>(&first, &body).await?.id
            }
            Route::Direct => {
                let query = PublishChangeQuery {
                    namespace,
                    dry_run: false,
                };
                let result = connection
                    .call::<PublishChange>(&query, &ChangeBody { note, items })
                    .await?;
                result.id.unwrap_or_default()
            }
        })
    }
}

/// The number of files in a proposal or a rollout. One of a single file lists none.
pub(super) fn n_files(n_listed: usize, n_hidden: Option<usize>) -> usize {
    n_listed.max(1) + n_hidden.unwrap_or(0)
}

/// What follows the name of one file of a proposal or a rollout.
pub(super) fn further_files(n_listed: usize, n_hidden: Option<usize>) -> String {
    match n_files(n_listed, n_hidden) - 1 {
        0 => String::new(),
        n_more => format!(" and {n_more} more"),
    }
}

/// The one of `all` that each text names, as `DATA_ID` or `GROUP@@DATA_ID`. `whole` says what they are the files of.
pub(super) fn named(texts: &[String], all: &[Name], whole: &str) -> Result<Vec<Name>, CommandError> {
    let one = |text: &String| {
        let fits = |name: &&Name| name.name == *text || format!("{}@@{}", name.group, name.name) == *text;
        match Vec::from_iter(all.iter().filter(fits))[..] {
            [name] => Ok(name.clone()),
            [] => {
                let names = Vec::from_iter(all.iter().map(short_name)).join(", ");
                Err(CommandError::Failed(format!(
                    "{whole} has no file {text}, only {names}"
                )))
            }
            [first, ..] => Err(CommandError::Failed(format!(
                "{whole} has {text} in several groups; write it as {}@@{text}",
                first.group
            ))),
        }
    };
    texts.iter().map(one).collect()
}
