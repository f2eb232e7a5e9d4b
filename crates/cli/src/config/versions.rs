//! `rollcall config history`, `get` and `diff`. They name versions as the console does.

use std::cmp::Reverse;
use std::io::{IsTerminal, stdout};

use reqwest::Method;
use rollcall_api_types::configurations::{
    ConfigurationVersion, ListConfigurationVersions, VersionChange, VersionsQuery,
};
use rollcall_api_types::{ColdSort, Name, Paging, Time, U64};
use rollcall_consensus::parts::configurations::first_number;
use rollcall_core::Millis;
use rollcall_formats::line_diff;
use rollcall_wire::timestamp::timestamp;
use serde::Serialize;

use super::arguments::{Diff, Get};
use super::lookup;
use super::publish::read_file;
use super::server::{Entry, Page, Server, parameters};
use crate::connection::LONG_RETRY;
use crate::error::CommandError;
use crate::exit_code::{FAILURE, SUCCESS};
use crate::invocation::{Invocation, Outcome, api_name};
use crate::naming::selection::short_name;
use crate::output::table::{Table, cell, maybe};
use crate::output::times::exact;
use crate::output::{Output, note};

/// Number of entries of a history that are read at a time.
const ENTRIES: usize = 500;

/// A version, or a change of a gray release.
#[derive(Serialize)]
struct Change {
    version: U64,
    /// Its number in the history of the Nacos API.
    entry: String,
    time: Time,
    change: VersionChange,
    gray: bool,
    user: Option<String>,
    ip: Option<String>,
    note: Option<String>,
    current: bool,
}

impl Change {
    fn what(&self) -> String {
        format!(
            "{}{}",
            api_name(&self.change),
            if self.gray { " (gray)" } else { "" }
        )
    }
}

/// `config history`. Scripts read its lines, so only a terminal gets a table with headings.
pub(super) async fn history(call: &Invocation, name: &Name) -> Result<Output, CommandError> {
    let changes = changes(call, name).await?;
    let row = |it: &Change| {
        let texts = [&it.user, &it.ip, &it.note].map(|text| maybe(text.as_ref()));
        [[cell(it.version), cell(exact(it.time)), cell(it.what())], texts].concat()
    };
    let line = |it: &Change| {
        let (user, ip) = (
            it.user.as_deref().unwrap_or("anonymous"),
            it.ip.as_deref().unwrap_or("?"),
        );
        let (time, note) = (
            timestamp(Millis(it.time.0)),
            it.note.as_ref().map(|note| format!("  {note}")),
        );
        format!(
            "{}  {time}  {}  by {user} from {ip}{}",
            it.version,
            it.what(),
            note.unwrap_or_default()
        )
    };
    Ok(call.show(&changes, |changes| match stdout().is_terminal() {
        true => Output::Table(Table::new(
            "VERSION TIME CHANGE BY FROM NOTE",
            changes.iter().map(row),
        )),
        false => Output::plain_lines(changes.iter().map(line)),
    }))
}

/// All changes of a configuration, the newest first.
async fn changes(call: &Invocation, name: &Name) -> Result<Vec<Change>, CommandError> {
    let entries = entries(&Server::of(call).await?, name).await?;
    // The native API knows no versions of what has only ever had gray releases.
    let versions = match entries.is_empty() || entries.iter().any(|entry| !entry.is_gray()) {
        true => versions(call, name).await?,
        false => Vec::new(),
    };
    let formal = versions.into_iter().map(
        |ConfigurationVersion {
             revision,
             change,
             note,
             current,
         }| {
            let entry = entries
                .iter()
                .find(|entry| !entry.is_gray() && version_of(entry) == revision.version);
            Change {
                version: revision.version,
                entry: entry.map_or_else(
                    || first_number(revision.version.0).to_string(),
                    |entry| entry.id.clone(),
                ),
                time: revision.time,
                change,
                gray: false,
                user: revision.author,
                ip: Some(revision.author_ip).filter(|ip| !ip.is_empty()),
                note,
                current,
            }
        },
    );
    let gray = entries
        .iter()
        .filter(|entry| entry.is_gray())
        .map(|entry| Change {
            version: version_of(entry),
            entry: entry.id.clone(),
            time: Time(u64::try_from(entry.modify_time).unwrap_or_default()),
            change: match entry.op_type.trim() {
                "I" => VersionChange::Created,
                "D" => VersionChange::Removed,
                _ => VersionChange::Changed,
            },
            gray: true,
            user: entry.src_user.clone().filter(|user| !user.is_empty()),
            ip: entry.src_ip.clone().filter(|ip| !ip.is_empty()),
            note: None,
            current: false,
        });
    let mut changes: Vec<_> = formal.chain(gray).collect();
    changes.cold_sort_by_key(|change| Reverse(change.version.0));
    Ok(changes)
}

/// `config get`.
pub(super) async fn get(call: &Invocation, arguments: Get) -> Result<Output, CommandError> {
    let name = &arguments.of.name(call).await?;
    if call.json || arguments.version.is_some() {
        let found = lookup::read(call, name, arguments.version).await?;
        return Ok(call.show(&found, |found| Output::Raw(found.content.clone())));
    }
    if let Some(number) = arguments.entry {
        let found = entry(&Server::of(call).await?, name, number).await;
        let content = lookup::with_hint(call, name, found).await?.content;
        return Ok(Output::Raw(content.unwrap_or_default()));
    }
    match lookup::formal(&call.connection.retrying(LONG_RETRY), name).await? {
        Some(found) => Ok(Output::Raw(found.content)),
        None => Err(lookup::missing(call, name).await),
    }
}

/// `config diff` between two versions, or between a version and a file.
pub(super) async fn diff(call: &Invocation, name: &Name, arguments: &Diff) -> Result<Outcome, CommandError> {
    let side = async |version: U64| {
        let content = lookup::read(call, name, Some(version)).await?.content;
        Ok::<_, CommandError>((content, format!("version {version}")))
    };
    let ((old, old_label), (new, new_label)) = match (&arguments.file, arguments.from) {
        (Some(file), Some(from)) => (side(from).await?, (read_file(file)?, file.clone())),
        (Some(file), None) => {
            let (_, present) = lookup::present(&call.connection.latest_available(), name).await?;
            if present.is_none() {
                note(lookup::missing(call, name).await);
            }
            let published = present.map(|present| present.content).unwrap_or_default();
            ((published, "published".into()), (read_file(file)?, file.clone()))
        }
        (None, from) => {
            let all = versions(call, name).await?;
            let listed = async |it: Option<&ConfigurationVersion>| match it {
                Some(it) if it.change != VersionChange::Removed => side(it.revision.version).await,
                _ => Ok((String::new(), "nothing".into())),
            };
            let at = |version: U64| {
                let unknown =
                    || CommandError::Failed(format!("{} has no version {version}", short_name(name)));
                all.iter()
                    .position(|it| it.revision.version == version)
                    .ok_or_else(unknown)
            };
            let mut from_new_on = all.iter().skip(arguments.to.map_or(Ok(0), at)?);
            let new = from_new_on.next();
            // A change of attributes has a version too, but is not what the reader looks for.
            let old = match from {
                Some(from) => all.get(at(from)?),
                None => from_new_on.find(|old| new.is_some_and(|new| new.revision.md5 != old.revision.md5)),
            };
            if old.is_none()
                && all
                    .last()
                    .is_none_or(|oldest| oldest.change != VersionChange::Created)
            {
                return Err(CommandError::NoHistory);
            }
            (listed(old).await?, listed(new).await?)
        }
    };
    Ok(Outcome {
        output: Output::Diff(line_diff::unified((&old_label, &old), (&new_label, &new))),
        code: if arguments.exit_code && old != new {
            FAILURE
        } else {
            SUCCESS
        },
    })
}

/// All versions of the text for everybody, the newest first.
async fn versions(call: &Invocation, name: &Name) -> Result<Vec<ConfigurationVersion>, CommandError> {
    let query = VersionsQuery {
        name: name.clone(),
        paging: Paging::default(),
    };
    let found = call
        .connection
        .list::<ListConfigurationVersions, _>(&query, usize::MAX)
        .await;
    Ok(lookup::with_hint(call, name, found.map_err(Into::into))
        .await?
        .items)
}

/// The history in the form of Nacos. Only it has the changes of gray releases.
async fn entries(server: &Server, name: &Name) -> Result<Vec<Entry>, CommandError> {
    let mut all = Vec::new();
    for no in 1..usize::MAX {
        let request = server
            .request(Method::GET, "/v3/admin/cs/history/list")
            .query(&parameters(name));
        let page: Page<Entry> = server
            .send(request.query(&[("pageNo", no), ("pageSize", ENTRIES)]))
            .await?;
        let is_last = page.is_last(no);
        all.extend(page.page_items);
        if is_last {
            break;
        }
    }
    Ok(all)
}

/// The entry with this number, or else that of the change with this version.
async fn entry(server: &Server, name: &Name, number: String) -> Result<Entry, CommandError> {
    let all = entries(server, name).await?;
    let of_version = || all.iter().rfind(|entry| version_of(entry).to_string() == number);
    let found = all.iter().find(|entry| entry.id == number).or_else(of_version);
    let request = server
        .request(Method::GET, "/v3/admin/cs/history")
        .query(&parameters(name));
    Ok(server
        .send(request.query(&[("nid", found.map_or(&number, |entry| &entry.id))]))
        .await?)
}

/// The version that the change of an entry has made.
fn version_of(entry: &Entry) -> U64 {
    U64(entry.id.parse::<u64>().unwrap_or_default() / first_number(1))
}
