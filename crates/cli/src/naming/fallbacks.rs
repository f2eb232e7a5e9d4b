//! `rollcall fallbacks`.

use clap::{ArgGroup, Args, Subcommand};
use rollcall_api_types::fallbacks::{
    BorrowedListChange, Fallback, FallbackBody, FallbackQuery, FallbackReport, FallbackSource,
    FallbacksQuery, ListFallbacks, RemoveFallback, SetFallback,
};
use rollcall_api_types::{Name, Paging};

use super::borrowed::place;
use crate::common_flags::{InNamespace, Scope, json};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::output::table::{Table, cell, maybe};
use crate::output::{Output, counted, note};
use crate::typed_name::TypedName;

/// Lets services without a usable instance borrow those of another namespace, group or site
#[derive(Subcommand)]
pub(crate) enum FallbackAction {
    /// Lists the rules
    #[command(arg = json())]
    List(Scope),
    /// Adds or replaces a rule, and shows whose lists change
    #[command(arg = json())]
    Set(Set),
    /// Removes a rule, and shows whose lists change
    #[command(arg = json())]
    Remove(RuleFlags),
}

#[derive(Args)]
pub(crate) struct RuleFlags {
    /// only this service, or those with a prefix such as 'seata*'
    #[arg(value_parser = not_blank)]
    service: Option<String>,
    #[command(flatten)]
    within: InNamespace,
    /// only callers who ask for this group [default: all groups]
    #[arg(short, long, value_parser = not_blank)]
    group: Option<String>,
    /// only show what would change
    #[arg(long)]
    dry_run: bool,
}

#[derive(Args)]
#[command(group = ArgGroup::new("sources").required(true))]
pub(crate) struct Set {
    #[command(flatten)]
    rule: RuleFlags,
    #[arg(help = "NAMESPACE[/GROUP][@SITE]; repeat it for several, in order")]
    #[arg(long, value_name = "source", group = "sources", value_parser = source)]
    to: Vec<FallbackSource>,
    /// borrow nothing, whatever wider rules say
    #[arg(long, group = "sources")]
    none: bool,
    /// borrow while fewer instances are usable [default: 1]
    #[arg(long, value_name = "n", conflicts_with = "none")]
    min_instances: Option<u32>,
    /// link a production namespace with an unmarked or unread one
    #[arg(long)]
    force: bool,
}

/// An unset variable of a script must neither widen a rule nor mean the default namespace.
pub(crate) fn not_blank(text: &str) -> Result<String, &'static str> {
    match text.trim() {
        "" => Err("a name must not be blank"),
        name => Ok(name.to_owned()),
    }
}

fn source(text: &str) -> Result<FallbackSource, &'static str> {
    let mut halves = text.splitn(2, '@');
    let mut place = halves.next().unwrap_or_default().splitn(2, '/');
    let site = halves.next().map(not_blank).transpose()?;
    if site.as_ref().is_some_and(|site| site.contains(['/', '@'])) {
        return Err("want NAMESPACE[/GROUP][@SITE], with the site at the end");
    }
    let namespace = not_blank(place.next().unwrap_or_default())?;
    let group = place.next().map(not_blank).transpose()?;
    Ok(FallbackSource::new(namespace, group, site.as_deref()))
}

pub(crate) async fn run(call: &Invocation, action: FallbackAction) -> Result<Outcome, CommandError> {
    match action {
        FallbackAction::List(scope) => list(call, &scope).await,
        FallbackAction::Set(arguments) => set(call, arguments).await,
        FallbackAction::Remove(flags) => {
            let query = query_of(call, &flags).await?;
            let report = call.connection.call::<RemoveFallback>(&query, &()).await?;
            let verb = if report.dry_run { "would remove" } else { "removed" };
            print(
                call,
                &report,
                vec![format!("{verb} the rule {}", described(&report.rule))],
            )
        }
    }
}

async fn list(call: &Invocation, scope: &Scope) -> Result<Outcome, CommandError> {
    let query = FallbacksQuery {
        namespace: call.namespace_unless_all(scope).await?,
        paging: Paging::default(),
    };
    let mut page = call
        .list_in::<ListFallbacks, Fallback>(query.namespace.as_deref(), &query, None)
        .await?;
    page.items
        .retain(|rule| scope.group.is_none() || rule.group.is_none() || rule.group == scope.group);
    let row = |rule: &Fallback| {
        vec![
            cell(&rule.namespace),
            cell(rule.group.as_deref().unwrap_or("*")),
            cell(rule.service.as_deref().unwrap_or("*")),
            cell(joined(&rule.sources)),
            maybe(rule.sources.first().map(|_| rule.min_instances)),
        ]
    };
    let if_empty = match &query.namespace {
        Some(id) => format!("no fallback rules in {id}; -A looks into all namespaces"),
        None => "no fallback rules".to_owned(),
    };
    Ok(call.listed(&page, &if_empty, |rules| {
        Table::new("NAMESPACE GROUP SERVICE SOURCES MINIMUM", rules.iter().map(row))
    }))
}

async fn set(call: &Invocation, arguments: Set) -> Result<Outcome, CommandError> {
    let query = query_of(call, &arguments.rule).await?;
    let mut body = FallbackBody {
        sources: arguments.to,
        min_instances: arguments.min_instances,
        force: arguments.force,
    };
    // The names of local namespaces mean nothing at a site.
    for source in body.sources.iter_mut().filter(|source| source.site().is_none()) {
        source.namespace = call.namespace_id(&source.namespace).await?;
    }
    let report = call.connection.call::<SetFallback>(&query, &body).await?;
    let rule = &report.rule;
    for source in &report.empty_sources {
        note(format_args!(
            "warning: the source {source} has no instance for this rule now"
        ));
    }
    let duplicates = report
        .duplicates
        .iter()
        .filter(|places| !differ_only_in_site(places));
    let mut lines =
        Vec::from_iter(duplicates.map(|places| format!("these count as one service: {}", joined(places))));
    if report.duplicate_count > lines.len() {
        lines.push(match report.duplicate_count {
            1 => "1 name exists in several places".to_owned(),
            count => format!("{count} names exist in several places"),
        });
    }
    let verb = if report.dry_run { "would set" } else { "set" };
    lines.push(format!("{verb} the rule {}", described(rule)));
    let replaced = report.replaced.iter().filter(|former| *former != rule);
    lines.extend(replaced.map(|former| format!("it replaces {}", described(former))));
    if !arguments.none {
        lines.push(format!("whoever may read a service of {rule} gets its borrowed instances, without a permission for their source"));
    } else if report.change_count == 0 {
        lines.push(format!(
            "no service of {rule} borrows now; check the name if you expected one"
        ));
    }
    print(call, &report, lines)
}

/// Most services run at each site, and that deserves no line for each.
fn differ_only_in_site(places: &[Name]) -> bool {
    let places = Vec::from_iter(places.iter().map(place));
    let mut neighbours = places.iter().zip(places.iter().skip(1));
    neighbours.all(|(a, b)| a.group == b.group && a.unqualified_namespace() == b.unqualified_namespace())
}

async fn query_of(call: &Invocation, flags: &RuleFlags) -> Result<FallbackQuery, CommandError> {
    let typed = TypedName::of_service(flags.service.as_deref().unwrap_or("*"));
    let (place, service) = call.split(typed, &flags.within, flags.group.as_deref()).await?;
    Ok(FallbackQuery {
        namespace: call.namespace(&place.within).await?,
        group: place.group,
        service: Some(service.to_owned()),
        dry_run: flags.dry_run,
    })
}

/// Prints the lists that change, and returns `lines` with their number.
fn print(
    call: &Invocation,
    report: &FallbackReport,
    mut lines: Vec<String>,
) -> Result<Outcome, CommandError> {
    let row = |change: &BorrowedListChange| {
        vec![
            cell(&change.service),
            cell(joined(&change.before)),
            cell(joined(&change.after)),
            cell(change.instances),
        ]
    };
    if !call.json && !report.changes.is_empty() {
        let table = Table::new(
            "SERVICE BORROWED BORROWS INSTANCES",
            report.changes.iter().map(row),
        );
        Output::Table(table).print().map_err(CommandError::Output)?;
    }
    if report.changes.iter().any(|change| change.after.is_empty()) {
        lines.push("Node, Go and Python clients ignore a list that becomes empty, and go on calling the borrowed instances".into());
    }
    let verb = if report.dry_run { "would change" } else { "changed" };
    lines.push(format!("{} {verb}", counted(report.change_count, "list")));
    Ok(call
        .show(report, |_| Output::plain_lines(lines.into_iter()))
        .into())
}

fn described(rule: &Fallback) -> String {
    let sources = joined(&rule.sources);
    match rule.min_instances {
        1 => format!("{rule} -> {sources}"),
        minimum => format!("{rule} -> {sources}, below {minimum} instances"),
    }
}

fn joined(items: &[impl ToString]) -> String {
    match items {
        [] => "none".to_owned(),
        _ => Vec::from_iter(items.iter().map(ToString::to_string)).join(", "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_source_is_read_as_it_is_printed() {
        for text in ["prod", "prod/G", "prod@west", "prod/G@west"] {
            assert_eq!(source(text).unwrap().to_string(), text);
        }
        for text in ["prod@", "@west", "prod/@west", "prod@west/G", "prod@west@north"] {
            assert!(source(text).is_err(), "{text}");
        }
    }
}
