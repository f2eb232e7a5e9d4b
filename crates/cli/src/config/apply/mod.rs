//! `rollcall config apply`: makes the configurations equal to the files of a folder.
//!
//! A run compares three things for each configuration: the file, the published content, and the baseline that the last run
//! has stored in the cluster. It checks everything first. Then it stores each change as begun, makes it, and stores it as
//! done, so that the next run knows its own work wherever this one ends.
//!
//! | file | contents |
//! |---|---|
//! | `scope.rs` | the namespaces of a run |
//! | `survey.rs` | reads what the cluster has of the folder's configurations |
//! | `submissions.rs` | reads their proposals and rollouts |
//! | `decision.rs` | what to do with one configuration; no I/O |
//! | `item.rs` | one configuration with its step and its result |
//! | `plan.rs` | checks each change, and finds the way that the rules ask for |
//! | `together.rs` | makes the changes one set |
//! | `risks.rs` | refuses what a run would do by accident |
//! | `execution.rs` | writes |
//! | `forget.rs` | gives up baselines |
//! | `report.rs` | what the command prints |

mod decision;
mod execution;
mod forget;
mod item;
mod plan;
mod report;
mod risks;
mod scope;
mod submissions;
mod survey;
mod together;

use rollcall_configs::risk::AllowedRisks;
use rollcall_transfer::import::folder::{Faults, Folder};

use self::scope::Scope;
use super::apply_arguments::Apply;
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::output::{Output, counted, note};

fn read(arguments: &Apply) -> Result<Folder, Faults> {
    let mut folder = match &arguments.group {
        Some(group) => Folder::read_flat(&arguments.dir, group)?,
        None => Folder::read(&arguments.dir, arguments.layout())?,
    };
    if let Some((only, name)) = folder.namespaces.first_mut().zip(arguments.only_namespace()) {
        only.name = name;
    }
    for warning in &folder.warnings {
        note(format_args!("warning: {warning}"));
    }
    Ok(folder)
}

/// `config apply --check`.
pub(crate) fn check(arguments: &Apply, allowed: AllowedRisks) -> Result<Outcome, CommandError> {
    let folder = read(arguments)?;
    let faults = folder.content_faults();
    Faults::of(
        faults
            .filter_map(|fault| plan::unless_allowed(fault, allowed))
            .collect(),
    )?;
    let n_files = counted(folder.files().count(), "file");
    Ok(Output::line(format_args!("found no mistake in {n_files}")).into())
}

pub(super) async fn run(call: &Invocation, arguments: Apply) -> Result<Outcome, CommandError> {
    if arguments.forget {
        return Box::pin(forget::run(call, &arguments)).await;
    }
    let folder = read(&arguments)?;
    let names: Vec<_> = folder.namespaces.iter().map(|it| it.name.clone()).collect();
    let scope = Box::pin(Scope::find(call, &arguments, &names)).await?;
    let targets = Box::pin(survey::targets(call, folder, &scope)).await?;
    let mut items = Box::pin(plan::items(call, targets, &scope)).await?;
    items.iter().for_each(report::warn_of_other_contents);
    risks::check(&items, &arguments, call.connection.allowed)?;
    risks::warn_of_rollouts(&call.connection, &items).await;
    if arguments.dry_run {
        return Box::pin(report::preview(call, &items, &arguments)).await;
    }
    let note = arguments.why.note.as_deref();
    Box::pin(execution::begin(call, &items)).await?;
    let finished = Box::pin(execution::finish(call, &mut items, note, arguments.together)).await;
    Ok(report::conclude(call, &items, finished))
}
