//! `rollcall config list`, `search` and `listeners`.

use std::io::{IsTerminal, stdout};

use rollcall_api_types::configurations::{
    ConfigurationListener, ConfigurationSummary, ConfigurationsPage, ConfigurationsQuery, GrayRelease,
    ListConfigurationListeners, ListConfigurations, ListenerState, ListenersQuery, Revision,
};
use rollcall_api_types::{Limit, Name, Page, Paging};
use serde::Serialize;

use super::arguments::{List, Search};
use super::lookup;
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome, api_name};
use crate::naming::selection::{short_name, within};
use crate::output::colour::Tone;
use crate::output::table::{Cell, Table, cell, maybe};
use crate::output::times::age;
use crate::output::{Output, counted, note};
use crate::typed_name::TypedName;

/// A configuration, or a gray release.
#[derive(Serialize)]
struct Release<'a> {
    #[serde(flatten)]
    name: &'a Name,
    /// `gray` for a gray release.
    r#type: String,
    /// The tag or the addresses of the readers of a gray release.
    gray: Option<String>,
    #[serde(flatten)]
    revision: &'a Revision,
    description: &'a str,
    application: &'a str,
    tags: &'a [String],
}

impl<'a> Release<'a> {
    fn of(found: &'a ConfigurationSummary, gray: Option<&'a GrayRelease>) -> Self {
        Release {
            name: &found.name,
            r#type: gray.map_or_else(|| api_name(&found.attributes.kind), |_| "gray".into()),
            gray: gray.map(|gray| gray.tag.clone().unwrap_or_else(|| gray.ips.join(","))),
            revision: gray.map_or(&found.revision, |gray| &gray.revision),
            description: &found.attributes.description,
            application: &found.attributes.application,
            tags: &found.attributes.tags,
        }
    }

    fn row(&self) -> Vec<Cell> {
        vec![
            cell(&self.name.namespace),
            cell(&self.name.group),
            cell(&self.name.name),
            cell(&self.r#type),
            cell(self.revision.version),
            cell(age(self.revision.time)),
            maybe(self.revision.author.as_ref()),
            cell(self.application),
            cell(self.tags.join(",")),
            maybe(self.gray.as_ref()),
        ]
    }

    fn line(&self, has_namespace: bool) -> String {
        let Name {
            namespace,
            group,
            name,
        } = self.name;
        let before = if has_namespace {
            format!("{namespace}  ")
        } else {
            String::new()
        };
        let readers = self.gray.as_ref().map(|readers| format!("  for {readers}"));
        format!(
            "{before}{group}  {name}  {}  {}{}",
            self.r#type,
            self.revision.md5,
            readers.unwrap_or_default()
        )
    }
}

/// `config list`: the configurations, and then their gray releases. Scripts read its lines, so only a terminal gets a
/// table with headings.
pub(super) async fn list(call: &Invocation, arguments: List) -> Result<Outcome, CommandError> {
    let typed = arguments.text.as_deref().map(TypedName::of_configuration);
    let (namespace, text) = call.search_scope(typed, &arguments.scope).await?;
    let query = ConfigurationsQuery {
        namespace,
        group: arguments.scope.group,
        text,
        kind: arguments.r#type,
        application: arguments.application,
        tag: arguments.tag,
        gray: arguments.gray,
        removed: arguments.removed,
        sort: arguments.order.sort,
        ..ConfigurationsQuery::default()
    };
    let (namespace, has_all) = (query.namespace.as_deref(), query.namespace.is_none());
    let found = call
        .list_in::<ListConfigurations, _>(namespace, &query, arguments.first.limit)
        .await?
        .items;
    let formal = found
        .iter()
        .filter(|it| it.revision.version.0 > 0)
        .map(|it| Release::of(it, None));
    let gray = found
        .iter()
        .flat_map(|it| it.gray.iter().map(|gray| Release::of(it, Some(gray))));
    let all = Page::whole(formal.chain(gray).collect());
    if !call.json && !stdout().is_terminal() {
        return Ok(Output::plain_lines(all.items.iter().map(|it| it.line(has_all))).into());
    }
    let place = namespace.map(|id| format!(" in namespace {id}"));
    Ok(call.listed(
        &all,
        &format!("found no configurations{}", place.unwrap_or_default()),
        |all| {
            Table::new(
                "NAMESPACE GROUP NAME TYPE VERSION CHANGED BY APPLICATION TAGS FOR",
                all.iter().map(Release::row),
            )
            .column_if("NAMESPACE", has_all)
            .column_if("APPLICATION", all.iter().any(|it| !it.application.is_empty()))
            .column_if("TAGS", all.iter().any(|it| !it.tags.is_empty()))
            .column_if("FOR", all.iter().any(|it| it.gray.is_some()))
        },
    ))
}

/// `config search`.
pub(super) async fn search(call: &Invocation, arguments: Search) -> Result<Outcome, CommandError> {
    let query = ConfigurationsQuery {
        namespace: call.namespace_unless_all(&arguments.scope).await?,
        group: arguments.scope.group,
        content: Some(arguments.text),
        ..ConfigurationsQuery::default()
    };
    let (limit, mut n_by_line) = (arguments.limit.unwrap_or(usize::MAX), 0);
    let count = |found: ConfigurationsPage| {
        n_by_line += found.read_by_line;
        found.page
    };
    let page = (call
        .connection
        .list_with::<ListConfigurations, _>(&query, limit, count))
    .await?;
    if page.items.is_empty() {
        call.check_namespace(query.namespace.as_deref()).await?;
    }
    if n_by_line > 0 {
        note(format_args!(
            "{} could be read only by line, and may have this key; the cause is a type without keys, a syntax error, or the size",
            counted(n_by_line, "content")
        ));
    }
    Ok(call.listed(
        &page,
        &format!("found the text nowhere{}", within(query.namespace.as_deref())),
        |found| {
            Table::new(
                "NAMESPACE CONFIGURATION LINE TEXT",
                found.iter().flat_map(matching_rows),
            )
            .column_if("NAMESPACE", query.namespace.is_none())
        },
    ))
}

fn matching_rows(found: &ConfigurationSummary) -> Vec<Vec<Cell>> {
    let row = |line, text| {
        vec![
            cell(&found.name.namespace),
            cell(short_name(&found.name)),
            line,
            text,
        ]
    };
    let lines = found.matches.iter().map(|line| {
        let gray = if line.version == found.revision.version {
            ""
        } else {
            "(gray)"
        };
        row(cell(format_args!("{}{gray}", line.line)), cell(line.text.trim()))
    });
    let n_more = found.match_count.saturating_sub(found.matches.len());
    lines
        .chain((n_more > 0).then(|| row(cell(""), cell(format_args!("and {n_more} more")))))
        .collect()
}

/// `config listeners`.
pub(super) async fn listeners(call: &Invocation, name: Name) -> Result<Outcome, CommandError> {
    let paging = Paging {
        cursor: None,
        limit: Limit::MAX,
    };
    let mut query = ListenersQuery {
        name,
        state: None,
        paging,
    };
    let mut all = Page::whole(Vec::new());
    loop {
        let page = call
            .connection
            .call::<ListConfigurationListeners>(&query, &())
            .await?
            .page;
        query.paging.cursor = all.append(page);
        if query.paging.cursor.is_none() {
            break;
        }
    }
    // Clients may listen to a configuration that does not exist yet.
    if all.items.iter().all(|listener| listener.md5.is_none())
        && let Err(error) = lookup::read(call, &query.name, None).await
    {
        if all.items.is_empty() {
            return Err(error);
        }
        note(format_args!("{error}"));
    }
    Ok(call.listed(&all, "found no listeners", |listeners| {
        Table::new(
            "IP APPLICATION STATE MD5 NODE SDK",
            listeners.iter().map(listener_row),
        )
    }))
}

fn listener_row(listener: &ConfigurationListener) -> Vec<Cell> {
    let tone = match listener.state {
        ListenerState::Current | ListenerState::Gray => Tone::Good,
        ListenerState::Told => Tone::Warning,
        ListenerState::Behind | ListenerState::SecretsDenied => Tone::Bad,
    };
    vec![
        cell(&listener.ip),
        maybe(listener.application.as_ref()),
        Cell::toned(api_name(&listener.state), tone),
        maybe(listener.md5.as_ref()),
        cell(&listener.node),
        maybe(listener.sdk.as_ref()),
    ]
}
