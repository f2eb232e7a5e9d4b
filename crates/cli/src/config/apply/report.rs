//! What a run prints, and its exit code.

use std::collections::BTreeSet;
use std::fmt::Write;

use futures_util::stream::{self, TryStreamExt};
use rollcall_api_types::configurations::{ListConfigurationListeners, ListenersQuery};
use rollcall_api_types::{Limit, MissingMember, Name, Paging, U64};
use rollcall_formats::line_diff;
use rollcall_platform::printable::Printable;
use serde::Serialize;

use super::decision::{Claim, Conflict, Ending, Facts, Step};
use super::item::Item;
use crate::config::apply_arguments::Apply;
use crate::config::change_set::Route;
use crate::connection::{CONCURRENT_REQUESTS, Refusal};
use crate::error::CommandError;
use crate::exit_code::{FAILURE, SUCCESS};
use crate::invocation::{Invocation, Outcome};
use crate::output::times::exact;
use crate::output::{Output, counted, note};

/// What has become of a configuration, or would in a dry run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
enum Effect {
    Created,
    Updated,
    Removed,
    Proposed,
    RollingOut,
    Waiting,
    Orphaned,
    Conflict,
    Failed,
    NotTried,
    Forgotten,
}

impl Effect {
    fn label(self, is_dry_run: bool) -> &'static str {
        let (done, planned) = match self {
            Effect::Created => ("created", "to create"),
            Effect::Updated => ("updated", "to update"),
            Effect::Removed => ("removed", "to remove"),
            Effect::Proposed => ("proposed", "to propose"),
            Effect::RollingOut => ("rolling out", "to roll out"),
            Effect::Forgotten => ("forgotten", "to forget"),
            Effect::Waiting => return "waiting",
            Effect::Orphaned => return "without a file",
            Effect::Conflict => return "in conflict",
            Effect::Failed => return "failed",
            Effect::NotTried => return "not tried",
        };
        if is_dry_run { planned } else { done }
    }
}

/// A configuration that differs from its file.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Entry<'a> {
    #[serde(flatten)]
    name: &'a Name,
    file: Option<String>,
    outcome: Effect,
    reason: Option<String>,
    version: Option<U64>,
    change: Option<U64>,
    proposal: Option<U64>,
    rollout: Option<U64>,
    /// Only in a dry run.
    #[serde(flatten)]
    preview: Option<Preview>,
}

#[derive(Serialize)]
struct Preview {
    diff: String,
    listeners: usize,
    applications: BTreeSet<String>,
    #[serde(skip)]
    missing: Vec<MissingMember>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Report<'a> {
    dry_run: bool,
    unchanged: usize,
    items: Vec<Entry<'a>>,
}

/// Shows each difference, and whom it would reach.
pub(super) async fn preview(
    call: &Invocation,
    items: &[Item],
    arguments: &Apply,
) -> Result<Outcome, CommandError> {
    let mut report = Report::of(items, true);
    let differing = items.iter().filter(|item| item.step != Step::Unchanged);
    let pairs = report
        .items
        .iter_mut()
        .zip(differing)
        .filter(|(_, item)| item.step != Step::Orphan);
    stream::iter(pairs.map(Ok))
        .try_for_each_concurrent(CONCURRENT_REQUESTS, |(entry, item)| {
            add_preview(call, entry, item)
        })
        .await?;
    let mut missing = Vec::new();
    for member in report
        .items
        .iter()
        .flat_map(|entry| &entry.preview)
        .flat_map(|it| &it.missing)
    {
        if !missing.contains(member) {
            missing.push(member.clone());
        }
    }
    let mut has_drift = report.items.iter().any(|entry| entry.outcome != Effect::Orphaned);
    for item in items {
        has_drift |= arguments.prune && item.step == Step::Orphan && item.target.facts.lacks_folder;
        for ending in &item.endings {
            has_drift = true;
            note(format_args!("a run would {ending} for {}", item.name));
        }
    }
    let outcome = Outcome::without(call.show(&report, |report| Output::Diff(report.text())), &missing);
    Ok(match arguments.exit_code && has_drift {
        true => Outcome {
            code: FAILURE,
            ..outcome
        },
        false => outcome,
    })
}

async fn add_preview(call: &Invocation, entry: &mut Entry<'_>, item: &Item) -> Result<(), Refusal> {
    let query = ListenersQuery {
        name: item.name.clone(),
        state: None,
        paging: Paging {
            cursor: None,
            limit: Limit::MAX,
        },
    };
    let found = call
        .connection
        .call::<ListConfigurationListeners>(&query, &())
        .await?;
    let (counts, target) = (found.counts, &item.target);
    let published = target
        .present
        .as_ref()
        .map_or("", |present| present.content.as_str());
    let label = Printable(entry.file.as_deref().unwrap_or("no file")).to_string();
    entry.preview = Some(Preview {
        diff: line_diff::unified(
            ("published", published),
            (&label, target.content.as_deref().unwrap_or_default()),
        ),
        listeners: counts.total(),
        applications: found
            .page
            .items
            .into_iter()
            .filter_map(|it| it.application)
            .collect(),
        missing: found.page.missing,
    });
    Ok(())
}

/// Names what gives clients another content than that of the folder, and stays after the run.
pub(super) fn warn_of_other_contents(item: &Item) {
    let name = &item.name;
    let facts = &item.target.facts;
    for tag in facts.gray_releases.iter().filter(|_| facts.file.is_some()) {
        let clients = tag
            .as_ref()
            .map_or_else(|| "some addresses".to_owned(), |tag| format!("the tag {tag}"));
        note(format_args!(
            "warning: {name} has a gray release for {clients}; those clients do not get the file"
        ));
    }
    if !matches!(item.step, Step::Unchanged | Step::Orphan | Step::AwaitProposal(_)) {
        return;
    }
    let foreign = facts
        .rollout
        .iter()
        .filter(|open| !facts.has_begun(&open.content));
    let open = facts
        .abandoned()
        .chain(foreign.map(|open| Ending::Abort(open.id)));
    for ending in open.filter(|ending| !item.endings.contains(ending)) {
        note(format_args!(
            "warning: a change of {name} is under way that the folder does not have. To stop it, {ending}"
        ));
    }
}

/// Says which baselines `--forget` has removed.
pub(super) fn forgotten(call: &Invocation, names: &BTreeSet<Name>, dry_run: bool) -> Outcome {
    let entries = names.iter().map(|name| Entry {
        name,
        file: None,
        outcome: Effect::Forgotten,
        reason: Some("a run that still has its file takes it again".to_owned()),
        version: None,
        change: None,
        proposal: None,
        rollout: None,
        preview: None,
    });
    let report = Report {
        dry_run,
        unchanged: 0,
        items: entries.collect(),
    };
    call.show(&report, |report| Output::Text(report.text())).into()
}

/// Says what a run has done. `finished` tells whether it has stored its baselines at the end.
pub(super) fn conclude(call: &Invocation, items: &[Item], finished: Result<(), Refusal>) -> Outcome {
    let report = Report::of(items, false);
    let (n_conflicts, n_failed) = (report.count(Effect::Conflict), report.count(Effect::Failed));
    if n_conflicts > 0 {
        note(format_args!(
            "{} left in conflict. See the differences with --dry-run; then change the files, or add --overwrite with their names. --forget leaves one to others",
            counted(n_conflicts, "configuration")
        ));
    }
    if n_failed > 0 {
        note(format_args!(
            "{} failed. The same command goes on from here",
            counted(n_failed, "change")
        ));
    }
    if let Err(refusal) = &finished {
        note(format_args!(
            "the run is not stored as done, so repeat it: {refusal}"
        ));
    }
    Outcome {
        output: call.show(&report, |report| Output::Text(report.text())),
        code: if n_conflicts + n_failed == 0 && finished.is_ok() {
            SUCCESS
        } else {
            FAILURE
        },
    }
}

impl<'a> Report<'a> {
    fn of(items: &'a [Item], dry_run: bool) -> Self {
        let is_unchanged = |item: &&Item| item.step == Step::Unchanged && item.target.path.is_some();
        Report {
            dry_run,
            unchanged: items.iter().filter(is_unchanged).count(),
            items: items.iter().filter_map(|item| Entry::of(item, dry_run)).collect(),
        }
    }

    fn count(&self, effect: Effect) -> usize {
        self.items.iter().filter(|entry| entry.outcome == effect).count()
    }

    fn text(&self) -> String {
        let mut text = String::new();
        for entry in self
            .items
            .iter()
            .filter(|entry| entry.outcome != Effect::NotTried)
        {
            let label = entry.outcome.label(self.dry_run);
            let _ = writeln!(text, "{label}: {}{}", entry.name, Printable(entry.details())); // A string takes everything.
            text.push_str(entry.preview.as_ref().map_or("", |preview| preview.diff.as_str()));
        }
        for effect in self
            .items
            .iter()
            .map(|entry| entry.outcome)
            .collect::<BTreeSet<_>>()
        {
            let _ = write!(text, "{} {}, ", self.count(effect), effect.label(self.dry_run));
        }
        text + &format!("{} unchanged\n", self.unchanged)
    }
}

impl<'a> Entry<'a> {
    fn of(item: &'a Item, is_dry_run: bool) -> Option<Self> {
        let target = &item.target;
        let (outcome, reason, number) = match (item.step, &item.result) {
            (Step::Unchanged, _) => return None,
            (Step::Orphan, _) => (
                Effect::Orphaned,
                Some(why_it_stays(&target.facts).to_owned()),
                None,
            ),
            (Step::AwaitProposal(id) | Step::AwaitRollout(id), _) => (Effect::Waiting, None, Some(id)),
            (Step::AwaitCreations, _) => (
                Effect::Waiting,
                Some("a later run removes it, once the new files are in effect".to_owned()),
                None,
            ),
            (Step::AwaitConflicts, _) => (
                Effect::Waiting,
                Some("another file of the set is in conflict".to_owned()),
                None,
            ),
            (Step::Conflict(conflict), _) => (Effect::Conflict, Some(explained(conflict, item)), None),
            (Step::Change, Some(Err(refusal))) => (Effect::Failed, Some(refusal.to_string()), None),
            (Step::Change, Some(Ok(number))) => (effect_of_change(item), None, *number),
            (Step::Change, None) if is_dry_run => (effect_of_change(item), None, None),
            (Step::Change, None) => (Effect::NotTried, None, None),
        };
        let route = match item.step {
            Step::AwaitProposal(_) => Route::Proposal,
            Step::AwaitRollout(_) => Route::Rollout,
            _ => item.route,
        };
        Some(Entry {
            name: &item.name,
            file: target.path.as_ref().map(|path| path.display().to_string()),
            outcome,
            reason,
            version: number.filter(|_| route == Route::Direct),
            change: item.change,
            proposal: number.filter(|_| route == Route::Proposal),
            rollout: number.filter(|_| route == Route::Rollout),
            preview: None,
        })
    }

    /// What follows the name.
    fn details(&self) -> String {
        let reach = self.preview.as_ref().map(|preview| {
            let applications = Vec::from_iter(preview.applications.iter().map(String::as_str)).join(", ");
            let of = if applications.is_empty() { "" } else { " of " };
            format!("{}{of}{applications}", counted(preview.listeners, "listener"))
        });
        let parts = [
            self.change.map(|id| format!("change {id}")),
            self.proposal.map(|id| format!("proposal {id}")),
            self.rollout.map(|id| format!("rollout {id}")),
            self.reason.clone(),
            reach,
        ];
        match Vec::from_iter(parts.into_iter().flatten()).join("; ") {
            all if all.is_empty() => all,
            all => format!(" ({all})"),
        }
    }
}

fn why_it_stays(facts: &Facts) -> &'static str {
    match facts.claim {
        _ if facts.lacks_folder => "its group has no folder; --prune needs one with a .gitkeep",
        Claim::Nobody => "it stays, as this source has not applied it",
        _ => "it stays without --prune",
    }
}

fn effect_of_change(Item { route, target, .. }: &Item) -> Effect {
    match route {
        Route::Proposal => Effect::Proposed,
        Route::Rollout => Effect::RollingOut,
        Route::Direct if target.content.is_none() => Effect::Removed,
        Route::Direct if target.present.is_none() => Effect::Created,
        Route::Direct => Effect::Updated,
    }
}

/// The conflict, with who has caused it or what ends it.
fn explained(conflict: Conflict, item: &Item) -> String {
    let revision = item.target.present.as_ref().map(|present| &present.revision);
    match revision.filter(|_| matches!(conflict, Conflict::Changed | Conflict::NeverApplied)) {
        Some(revision) => {
            let author = revision.author.as_deref().unwrap_or(&revision.author_ip);
            format!(
                "{conflict}: version {} by {author}, {}",
                revision.version,
                exact(revision.time)
            )
        }
        None => match (conflict, &item.target.owner.source) {
            (Conflict::OtherSource, Some(source)) => format!("{conflict}: {source}"),
            (Conflict::Rollout(_) | Conflict::RolloutOfPart(_), _) => format!(
                "{conflict}; `rollcall config rollout abort {}` ends it",
                item.name
            ),
            _ => conflict.to_string(),
        },
    }
}
