//! `rollcall config apply`: makes the configurations equal to the files of a folder.
//!
//! A run compares three things for each configuration: the file, the published content, and the baseline that the last run
//! has stored in the cluster. It checks everything first. Then it stores each change as begun, makes it, and stores it as
//! done, so that the next run knows its own work wherever this one ends.
//!
//! | file | contents |
//! |---|---|
//! | `survey.rs` | reads what the cluster has of the folder's configurations |
//! | `decision.rs` | what to do with one configuration; no I/O |
//! | `plan.rs` | checks each change, and finds the way that the rules ask for |
//! | `execution.rs` | writes |
//! | `report.rs` | what the command prints |

mod decision;
mod execution;
mod plan;
mod report;
mod survey;

use rollcall_domain::import::folder::{Faults, Folder, Layout};

use self::decision::Wishes;
use super::apply_arguments::Apply;
use super::lookup;
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::output::{Output, counted};

/// The levels of a folder for this value of `--namespace`. Neither a variable nor a profile changes what a folder means.
pub(super) fn layout(namespace: Option<&str>) -> Layout {
    namespace.map_or(Layout::Namespaces, |_| Layout::Groups)
}

/// `config apply --check`.
pub(crate) fn check(arguments: &Apply) -> Result<Outcome, CommandError> {
    let folder = Folder::read(&arguments.dir, layout(arguments.namespace.as_deref()))?;
    Faults::of(folder.syntax_faults().collect())?;
    let n_files = counted(folder.files().count(), "file");
    Ok(Output::line(format_args!("found no mistake in {n_files}")).into())
}

pub(super) async fn run(call: &Invocation, arguments: Apply) -> Result<Outcome, CommandError> {
    let folder = Folder::read(&arguments.dir, layout(arguments.namespace.as_deref()))?;
    let given = call.namespace_if_named(arguments.namespace.as_deref()).await?;
    if let Some(id) = &given {
        lookup::check_namespace(call, id).await?;
    }
    let wishes = Wishes {
        prunes: arguments.prune,
        overwrites: arguments.overwrite,
        overrides_rules: call.connection.override_reason.is_some(),
    };
    let targets = Box::pin(survey::targets(call, folder, given)).await?;
    let mut items = Box::pin(plan::items(call, targets, wishes)).await?;
    if arguments.dry_run {
        return Box::pin(report::preview(call, &items, arguments.exit_code)).await;
    }
    let note = arguments.why.note.as_deref();
    Box::pin(execution::begin(call, &items)).await?;
    let finished = Box::pin(execution::finish(call, &mut items, note)).await;
    Ok(report::conclude(call, &items, finished))
}
