//! `rollcall config take-over --file`: merges a saved change into a namespace, or into the files of a checkout.
//!
//! | file | contents |
//! |---|---|
//! | this file | the two targets |
//! | `plan.rs` | merges each configuration, prints its keys, and lets a person resolve conflicts |

mod plan;

use rollcall_api_types::administration::GetSession;
use rollcall_transfer::changes::merge::source_words;
use std::collections::BTreeMap;
use std::path::Path;

use futures_util::stream::{self, StreamExt, TryStreamExt};
use rollcall_api_types::changes::{ChangeFile, ChangeItem, SavedItem};
use rollcall_api_types::review::{ListProposals, Proposal, ProposalsQuery};
use rollcall_api_types::{Name, NoQuery, U64};
use rollcall_platform::files::saved_file;
use rollcall_transfer::changes::file::{self, MAX_FILE_BYTES};
use rollcall_transfer::import::folder::{Folder, FolderWriter, Layout};

use self::plan::{Destination, Planned, name_of, names_in};
use crate::config::arguments::TakeOver;
use crate::config::change_set::{ChangeSet, Route, named};
use crate::config::lookup;
use crate::config::open_rollouts::OpenRollouts;
use crate::connection::CONCURRENT_REQUESTS;
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::naming::selection::arguments_for;
use crate::output::{Output, counted, note};

fn unchanged(Destination { label, .. }: &Destination) -> Outcome {
    Output::line(format_args!("unchanged: {label} has all of this change")).into()
}

/// The saved change, with the names of the target, and without what the command leaves out.
fn read(path: &Path, arguments: &TakeOver) -> Result<ChangeFile, CommandError> {
    let unusable = |why: &dyn std::fmt::Display| {
        CommandError::Failed(format!("cannot take over {}: {why}", path.display()))
    };
    let stream = saved_file::open(path).map_err(|error| unusable(&error.cause))?;
    let text = saved_file::decode_stream(stream, MAX_FILE_BYTES).map_err(|error| unusable(&error))?;
    let mut saved = file::read(&text, &arguments.rename).map_err(|error| unusable(&error))?;
    let left_out = named(&arguments.except, &names_in("", &saved), "the saved change")?;
    saved.items.retain(|item| !left_out.contains(&name_of("", item)));
    Ok(saved)
}

/// Merges into a namespace, and submits one set.
pub(crate) async fn into_namespace(
    call: &Invocation,
    path: &Path,
    arguments: &TakeOver,
) -> Result<Outcome, CommandError> {
    let saved = read(path, arguments)?;
    let namespace = call.namespace(&arguments.place.within).await?;
    lookup::check_namespace(call, &namespace).await?;
    let (names, latest) = (names_in(&namespace, &saved), call.connection.latest_available());
    let found = stream::iter(&names).map(|name| lookup::present(&latest, name));
    let found: Vec<_> = found.buffered(CONCURRENT_REQUESTS).try_collect().await?;
    let targets = found
        .iter()
        .map(|(version, present)| Some(present.as_ref().filter(|_| version.0 > 0)?.content.as_str()));
    let cluster = call
        .connection
        .call::<GetSession>(&NoQuery {}, &())
        .await?
        .cluster;
    let destination = Destination {
        label: format!("the namespace {namespace} of the cluster {cluster}"),
        source_words: source_words(&saved.source, &[&namespace, &cluster]),
    };
    let planned = plan::changes(&saved, &destination, &Vec::from_iter(targets), arguments)?;
    if planned.is_empty() {
        return Ok(unchanged(&destination));
    }
    let items = planned.iter().map(
        |Planned {
             index, item, content, ..
         }| {
            let base = found.get(*index).map_or(U64(0), |(version, _)| *version);
            ChangeItem {
                kind: (base.0 == 0).then_some(item.kind),
                ..ChangeItem::new(&name_of(&namespace, item), base, content.clone())
            }
        },
    );
    let set = ChangeSet {
        items: items.collect(),
        note: arguments.why.note.clone().or_else(|| file::note(&saved)),
        namespace,
    };
    match submit(call, set, &names, arguments.dry_run).await {
        Ok(line) => Ok(Output::line(line).into()),
        Err(reason) => Err(plan::keeping_drafts(planned, reason)),
    }
}

/// Returns the last line of the command. `all` are the configurations of the saved change.
async fn submit(
    call: &Invocation,
    set: ChangeSet,
    all: &[Name],
    is_dry_run: bool,
) -> Result<String, CommandError> {
    let connection = &call.connection;
    let (route, n_files) = (
        set.route(connection).await?,
        counted(set.items.len(), "configuration"),
    );
    let names = Vec::from_iter(set.items.iter().map(|item| item.name_in(&set.namespace)));
    if route == Route::Direct {
        let rollouts = OpenRollouts::read(connection, Some(&set.namespace)).await;
        names.iter().for_each(|name| rollouts.warn_of_change(name));
    }
    if is_dry_run {
        let verb = match route {
            Route::Direct => "publish",
            Route::Rollout => "roll out",
            Route::Proposal => "propose",
        };
        return Ok(format!("this is a dry run; the command would {verb} {n_files}"));
    }
    let replaces = match route {
        Route::Proposal => earlier_proposal(call, &set.namespace, all, &names).await?,
        Route::Direct | Route::Rollout => None,
    };
    let id = set.submit(connection, route, replaces).await?;
    if let Some(former) = replaces.filter(|former| *former != id) {
        note(format_args!(
            "warning: this replaces your proposal {former}, without what you had edited there. `rollcall config proposal get {former} NAME` prints a file of it"
        ));
    }
    Ok(match route {
        Route::Direct => format!("published change {id}: {n_files}"),
        Route::Rollout => format!(
            "started rollout {id}: {n_files}. See `rollcall config rollout status {}`",
            names.first().map(arguments_for).unwrap_or_default()
        ),
        Route::Proposal => {
            format!(
                "opened proposal {id}: {n_files}. Another user reviews it with `rollcall config proposal show {id}`"
            )
        }
    })
}

/// The open proposal of an earlier run: it is the caller's, has each of the `changed` files or several, and no other than `all`.
async fn earlier_proposal(
    call: &Invocation,
    namespace: &str,
    all: &[Name],
    changed: &[Name],
) -> Result<Option<U64>, CommandError> {
    let query = ProposalsQuery {
        namespace: Some(namespace.into()),
        ..ProposalsQuery::default()
    };
    let open = call
        .connection
        .list::<ListProposals, Proposal>(&query, usize::MAX)
        .await?
        .items;
    let is_earlier = |proposal: &&Proposal| {
        let names = proposal.names();
        proposal.may_withdraw
            && (names.len() > 1 || names == changed)
            && names.iter().all(|name| all.contains(name))
            && names.iter().any(|name| changed.contains(name))
    };
    Ok(open.iter().rfind(is_earlier).map(|proposal| proposal.id))
}

/// Merges into the files of a checkout. Needs no node.
pub(crate) fn into_folder(path: &Path, dir: &Path, arguments: &TakeOver) -> Result<Outcome, CommandError> {
    let saved = read(path, arguments)?;
    let (folder, layout) = match &arguments.place.group {
        Some(group) => (Folder::read_flat(dir, group)?, Layout::Flat),
        None => (Folder::read(dir, Layout::Groups)?, Layout::Groups),
    };
    if let Some(group) = &arguments.place.group
        && let Some(other) = saved.items.iter().find(|item| item.group != *group)
    {
        let why = format!(
            "{} is in the group {}, and the folder has only {group}",
            other.name, other.group
        );
        return Err(CommandError::Failed(why));
    }
    let files = BTreeMap::from_iter(folder.files().map(|file| ((&file.group, &file.data_id), file)));
    let file = |item: &SavedItem| files.get(&(&item.group, &item.name)).copied();
    let targets = saved.items.iter().map(|item| Some(file(item)?.content.as_str()));
    let destination = Destination {
        label: dir.display().to_string(),
        source_words: source_words(&saved.source, &[]),
    };
    let planned = plan::changes(&saved, &destination, &Vec::from_iter(targets), arguments)?;
    let n_files = counted(planned.len(), "file");
    if planned.is_empty() {
        return Ok(unchanged(&destination));
    } else if arguments.dry_run {
        return Ok(Output::line(format_args!(
            "this is a dry run; the command would change {n_files}"
        ))
        .into());
    }
    let place = |item: &SavedItem| match layout {
        Layout::Flat => vec![item.name.clone()],
        _ => vec![item.group.clone(), item.name.clone()],
    };
    let contents = planned
        .iter()
        .filter_map(|one| Some((place(one.item), one.content.clone()?)));
    FolderWriter::open(dir, layout)?.write(&contents.collect())?;
    for gone in planned
        .iter()
        .filter(|one| one.content.is_none())
        .filter_map(|one| file(one.item))
    {
        std::fs::remove_file(&gone.path)
            .map_err(|error| CommandError::Write(gone.path.display().to_string(), error))?;
    }
    Ok(Output::line(format_args!(
        "changed {n_files} in {}; nothing is published",
        dir.display()
    ))
    .into())
}
