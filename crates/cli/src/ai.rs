//! `rollcall mcp` and `rollcall agents`.

use clap::{Args, Subcommand};
use rollcall_api_types::ai::{
    AiKind, AiResource, AiResourceQuery, AiResourceSummary, AiResourcesQuery, GetAiResource, ListAiResources,
    RemoveAiResource,
};

use crate::common_flags::{InNamespace, json};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::output::colour::Tone;
use crate::output::table::{Cell, Table, cell};
use crate::output::{Output, times};

#[derive(Args)]
#[command(arg = json(), mut_arg("namespace", |flag| flag.global(true)))]
pub(crate) struct AiArguments {
    #[command(subcommand)]
    action: Option<AiAction>,
    #[command(flatten)]
    within: InNamespace,
}

#[derive(Subcommand)]
enum AiAction {
    /// Lists them, each with its latest version
    #[command(arg = json())]
    List {
        /// a part of the name
        search: Option<String>,
    },
    /// Shows versions, endpoints, and tools or skills
    #[command(arg = json())]
    Show {
        /// its name
        name: String,
        /// a version [default: the latest]
        version: Option<String>,
    },
    /// Removes one version, or all
    Remove {
        /// its name
        name: String,
        /// the version
        #[arg(required_unless_present = "all")]
        version: Option<String>,
        /// all versions
        #[arg(long, conflicts_with = "version")]
        all: bool,
    },
}

/// Runs the command.
pub(crate) async fn run(
    call: &Invocation,
    kind: AiKind,
    arguments: AiArguments,
) -> Result<Outcome, CommandError> {
    let namespace = call.namespace(&arguments.within).await?;
    let one = |name, version| AiResourceQuery {
        kind,
        namespace: namespace.clone(),
        name,
        version,
    };
    let tools = if kind == AiKind::Mcp { "Tools" } else { "Skills" };
    match arguments.action.unwrap_or(AiAction::List { search: None }) {
        AiAction::List { search } => {
            let query = AiResourcesQuery {
                kind,
                namespace: namespace.clone(),
                search,
                paging: Default::default(),
            };
            let page = call
                .list_in::<ListAiResources, _>(Some(&namespace), &query, None)
                .await?;
            let headings = format!(
                "NAME LATEST VERSIONS PROTOCOL {} ENDPOINTS STATE",
                tools.to_uppercase()
            );
            Ok(call.listed(
                &page,
                &format!("found no {kind} in namespace {namespace}"),
                |all| Table::new(&headings, all.iter().map(row)),
            ))
        }
        AiAction::Show { name, version } => {
            let found = call
                .connection
                .call::<GetAiResource>(&one(name, version), &())
                .await?;
            Ok(call.show(&found, |found| lines(found, tools)).into())
        }
        AiAction::Remove { name, version, .. } => {
            let which = version
                .as_ref()
                .map_or("all versions".into(), |version| format!("version {version}"));
            let done = Output::line(format_args!("removed {which} of {kind} {name}"));
            call.connection
                .call::<RemoveAiResource>(&one(name, version), &())
                .await?;
            Ok(done.into())
        }
    }
}

fn row(it: &AiResourceSummary) -> Vec<Cell> {
    let state = match &it.error {
        Some(error) => Cell::toned(error, Tone::Warning),
        None => cell(if it.enabled { "enabled" } else { "disabled" }),
    };
    vec![
        cell(&it.name),
        cell(&it.version),
        cell(it.version_count),
        cell(&it.protocol),
        cell(it.tool_count),
        cell(it.endpoint_count),
        state,
    ]
}

fn lines(found: &AiResource, tools_heading: &str) -> Output {
    let (it, state) = (&found.summary, |enabled| if enabled { "" } else { " (disabled)" });
    let mut lines = vec![format!(
        "{} {}  {}{}",
        it.name,
        it.version,
        it.protocol,
        state(it.enabled)
    )];
    lines.extend(it.description.lines().map(|line| format!("  {line}")));
    let versions = found.versions.iter().map(|one| {
        let released = one.released.map(times::exact).unwrap_or_default();
        format!(
            "{}  {released}{}",
            one.version,
            if one.latest { "  latest" } else { "" }
        )
    });
    let tools = found.tools.iter().map(|one| {
        let purpose = one.description.trim().lines().next().unwrap_or_default();
        format!("{}{}  {purpose}", one.name, state(one.enabled))
    });
    for (heading, items) in [
        ("Versions", versions.collect()),
        (tools_heading, tools.collect()),
        ("Endpoints", found.endpoints.clone()),
        (
            "Services",
            found.services.iter().map(ToString::to_string).collect(),
        ),
        (
            "Configurations",
            found.configurations.iter().map(ToString::to_string).collect(),
        ),
    ] {
        lines.push(format!(
            "{heading}:{}",
            if Vec::is_empty(&items) { " none" } else { "" }
        ));
        lines.extend(items.iter().map(|item| format!("  {}", item.trim_end())));
    }
    Output::plain_lines(lines.into_iter())
}
