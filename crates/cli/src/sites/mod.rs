//! `rollcall sites`.

mod drain;

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, Subcommand};
use rollcall_api_types::NoQuery;
use rollcall_api_types::drains::Drains;
use rollcall_api_types::sites::{
    ListSites, RemoveSite, SetSite, Site, SiteBody, SiteLists, SiteQuery, SiteReader, SiteState, SitesReport,
};
use rollcall_net::tls::trust::only_certificates;
use rollcall_platform::files::saved_file::{self, TextError};
use serde::Serialize;

use crate::common_flags::json;
use crate::connection::{ClientError, Connection};
use crate::drained_calls::{self, WithCalls};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::output::colour::Tone;
use crate::output::table::{Cell, Table, cell, maybe};
use crate::output::{Output, note, times};
use crate::password::read_secret;
use crate::site_remarks;

/// Longest time for the response to `sites set`. The node probes the site, writes, and waits for the first polls.
const SET_TIMEOUT: Duration = Duration::from_mins(1);

/// Lists or changes the other clusters from which fallback rules can borrow
#[derive(Args)]
#[command(arg = json())]
pub(crate) struct Sites {
    #[command(subcommand)]
    action: Option<SiteAction>,
}

#[derive(Subcommand)]
enum SiteAction {
    /// Shows what each member has of each site, and who reads this cluster
    #[command(arg = json())]
    List,
    /// Adds a site or replaces all of it, and waits for the first polls
    #[command(arg = json())]
    Set(SiteArguments),
    /// Removes a site that no fallback rule names
    Remove {
        /// name of the site
        name: String,
    },
    /// Moves the calls of a namespace from this cluster to other sites, for a time
    #[command(arg = json())]
    Drain(drain::NamespaceDrainArguments),
}

/// What `sites list` prints.
#[derive(Serialize)]
struct Listing {
    #[serde(flatten)]
    report: SitesReport,
    #[serde(flatten)]
    drains: Drains,
}

#[derive(Args)]
struct SiteArguments {
    /// name of the site in fallback rules, such as west
    name: String,
    /// its nodes or load balancers, each with http or https and its port
    #[arg(required = true, value_name = "url", value_delimiter = ',')]
    urls: Vec<String>,
    /// id of a namespace at the site; repeat it for several
    #[arg(short, long, required = true, value_name = "id")]
    namespace: Vec<String>,
    /// file with a token of the site, - for standard input
    #[arg(long, value_name = "path")]
    token_file: Option<String>,
    /// PEM file with the CAs of the site [default: those of the system]
    #[arg(long, value_name = "path")]
    ca_file: Option<PathBuf>,
    /// use a token although this cluster has no logins
    #[arg(long)]
    allow_open_access: bool,
}

pub(crate) async fn run(call: &Invocation, arguments: Sites) -> Result<Outcome, CommandError> {
    match arguments.action.unwrap_or(SiteAction::List) {
        SiteAction::List => {
            let report = call.connection.call::<ListSites>(&NoQuery {}, &()).await?;
            let drains = site_remarks::drains(call).await?;
            let namespaces = drains.drains.iter().map(|drain| drain.namespace.as_str());
            let listing = WithCalls {
                drained_calls: drained_calls::fetch(call, namespaces.collect()).await,
                response: Listing { report, drains },
            };
            Ok(Outcome::without(
                call.show(&listing, listed),
                &listing.response.report.missing,
            ))
        }
        SiteAction::Drain(arguments) => drain::run(call, arguments).await,
        SiteAction::Set(arguments) => set(call, arguments).await,
        SiteAction::Remove { name } => {
            let query = SiteQuery { name };
            call.connection.call::<RemoveSite>(&query, &()).await?;
            Ok(Output::line(format!("removed the site {}", query.name)).into())
        }
    }
}

async fn set(call: &Invocation, arguments: SiteArguments) -> Result<Outcome, CommandError> {
    // Only these files are for the site. Variables, profiles and settings have the credentials of this cluster.
    let token = arguments.token_file.as_deref().map(read_secret).transpose();
    let body = SiteBody {
        urls: arguments.urls,
        namespaces: arguments.namespace,
        token: token.map_err(ClientError::from)?,
        ca: arguments.ca_file.as_deref().map(read_certificates).transpose()?,
        allow_open_access: arguments.allow_open_access,
    };
    let query = SiteQuery { name: arguments.name };
    let connection = Connection::waiting(&call.target, call.connection.credentials.clone(), SET_TIMEOUT)?;
    let change = connection.call::<SetSite>(&query, &body).await?;
    for failed in &change.failed_urls {
        note(format_args!(
            "warning: {} is stored, but gives no valid response: {}",
            failed.url, failed.error
        ));
    }
    for member in &change.missing {
        note(format_args!(
            "warning: {} has not reported its first poll",
            member.node
        ));
    }
    let output = call.show(&change, |change| {
        Output::Sequence(vec![
            states(std::slice::from_ref(&change.site)),
            next_steps(&change.site),
        ])
    });
    Ok(output.into())
}

fn read_certificates(path: &Path) -> Result<String, CommandError> {
    let reason = match saved_file::read(path).map(|text| only_certificates(&text)) {
        Ok(pem) if pem.is_empty() => {
            return Err(CommandError::Failed(format!(
                "--ca-file {} has no certificate in PEM format",
                path.display()
            )));
        }
        Ok(pem) => return Ok(pem),
        Err(error) if matches!(error.cause, TextError::NotUtf8(_) | TextError::ZeroByte(_)) => format!(
            "{} is binary, or in an unknown encoding; `openssl x509 -inform der -in FILE` converts DER",
            path.display()
        ),
        Err(error) => error.to_string(),
    };
    Err(CommandError::Usage(format!(
        "--ca-file wants a PEM file: {reason}"
    )))
}

fn next_steps(site: &Site) -> Output {
    let name = &site.name;
    let mut lines = vec![format!("set the site {name}")];
    if site.lists.iter().any(|lists| lists.state != SiteState::Current) {
        lines.push("not every member has read it yet; they keep polling, see `rollcall sites list`".into());
    }
    Output::plain_lines(lines.into_iter().chain(missing_rules(site)))
}

fn missing_rules(site: &Site) -> impl Iterator<Item = String> {
    site.unused.iter().map(|id| {
        let source = format!("{id}@{}", site.name);
        format!("no caller gets instances of {source} until a rule names it: rollcall fallbacks set -n {id} --to {source}")
    })
}

fn listed(listing: &WithCalls<Listing>) -> Output {
    let Listing { report, drains } = &listing.response;
    let mut parts = Vec::new();
    if report.sites.is_empty() {
        note("no sites; `rollcall sites set` adds one");
    } else {
        let urls = |site: &Site| format!("{} is read at {}", site.name, site.urls.join(" "));
        parts.push(states(&report.sites));
        parts.push(Output::plain_lines(report.sites.iter().map(urls)));
        parts.push(Output::plain_lines(report.sites.iter().flat_map(missing_rules)));
    }
    let remote = drains
        .drained_sources
        .iter()
        .map(|source| site_remarks::drained_source(source));
    parts.push(Output::plain_lines(
        drains.drains.iter().map(site_remarks::drained).chain(remote),
    ));
    parts.push(Output::Lines(
        listing
            .drained_calls
            .iter()
            .flat_map(drained_calls::verdict)
            .collect(),
    ));
    if !report.readers.is_empty() {
        let row = |reader: &SiteReader| {
            vec![
                maybe(reader.account.as_ref()),
                cell(&reader.address),
                cell(reader.namespaces.join(",")),
                cell(times::age(reader.last_poll)),
            ]
        };
        parts.extend((!report.sites.is_empty()).then(|| Output::line("")));
        parts.push(Output::line("readers of this cluster within ten minutes:"));
        parts.push(Output::Table(Table::new(
            "ACCOUNT ADDRESS NAMESPACES AGE",
            report.readers.iter().map(row),
        )));
    }
    Output::Sequence(parts)
}

/// One row for each site, namespace and member, and below them what is skipped.
fn states(sites: &[Site]) -> Output {
    let rows = sites
        .iter()
        .flat_map(|site| site.lists.iter().map(move |lists| state_row(site, lists)));
    Output::Sequence(vec![
        Output::Table(Table::new(
            "SITE NAMESPACE MEMBER STATE AGE INSTANCES ERROR",
            rows,
        )),
        Output::plain_lines(sites.iter().flat_map(skipped)),
    ])
}

fn state_row(site: &Site, lists: &SiteLists) -> Vec<Cell> {
    let tone = match lists.state {
        SiteState::Current => Tone::Good,
        SiteState::Stale => Tone::Warning,
        SiteState::Missing => Tone::Bad,
    };
    vec![
        cell(&site.name),
        cell(&lists.namespace),
        cell(&lists.node),
        Cell::toned(lists.state, tone),
        maybe(
            lists
                .age_seconds
                .map(|seconds| times::rounded(seconds.saturating_mul(1000))),
        ),
        cell(lists.instances),
        maybe(lists.last_error.as_ref()),
    ]
}

/// Members normally skip the same, so each line stands once.
fn skipped(site: &Site) -> Vec<String> {
    let mut lines = Vec::new();
    for lists in &site.lists {
        let n_unnamed = lists.skipped_count.saturating_sub(lists.skipped.len());
        let rest = (n_unnamed > 0).then(|| format!("{n_unnamed} more"));
        for item in lists.skipped.iter().chain(&rest) {
            let line = format!("skipped in {}@{}: {item}", lists.namespace, site.name);
            if !lines.contains(&line) {
                lines.push(line);
            }
        }
    }
    lines
}
