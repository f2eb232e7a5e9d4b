//! `rollcall restore`: brings the data of a backup back to a cluster.

mod accounts;
mod outside_effects;
mod source;

use std::collections::BTreeSet;
use std::path::Path;

use clap::{Args, ValueHint};
use reqwest::Method;
use reqwest::header::CONTENT_TYPE;
use rollcall_api_types::naming::{GetOverview, OverviewQuery, ProblemKind};
use rollcall_api_types::secrets::{ListSecrets, SecretState, SecretsQuery};
use rollcall_domain::backup::account_report::AccountReport;
use rollcall_domain::backup::whole_file::is_end;
use rollcall_domain::backup::{LINES, PATH};
use rollcall_platform::printable::Printable;

use self::source::{Source, SourceError};
use crate::backup::RETRY;
use crate::connection::{Connection, Refusal};
use crate::progress::Progress;

/// Largest length of a request with several lines, in bytes. A longer line travels alone.
const REQUEST: usize = 400 << 10;

/// Why not all is restored.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RestoreError {
    #[error(transparent)]
    Refused(#[from] Refusal),
    #[error("the node does not say whether the cluster is empty")]
    EmptinessUnknown,
    #[error("the response of the node has broken off: {0}")]
    Response(#[from] reqwest::Error),
    #[error("the backup has changed since it was checked")]
    Changed,
    #[error(transparent)]
    Source(#[from] SourceError),
    #[error(
        "the cluster has data already, such as {0:.200}; --merge restores all the same: it replaces what the backup has \
         too, and keeps the rest"
    )]
    HasData(String),
    #[error(
        "{reason}; {n_done} of {n_items} items are restored, repeat this with --merge to restore the rest"
    )]
    BrokenOff {
        reason: Box<RestoreError>,
        n_done: u64,
        n_items: u64,
    },
}

/// Brings the data of a backup back to an empty cluster
#[derive(Args)]
pub(crate) struct Restore {
    /// the backup, also packed with gzip; - for standard input
    #[arg(value_hint = ValueHint::FilePath)]
    file: String,
    /// into a cluster with data: replace what the backup has, and keep the rest
    #[arg(long)]
    merge: bool,
    /// for a drill or for staging: restore all webhooks as disabled
    #[arg(long)]
    disable_webhooks: bool,
}

/// What the node does with the lines of a request.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Pass {
    Check,
    /// The field is from the check, which has seen the cluster before the first write.
    Write {
        keeps_times: bool,
    },
}

/// Brings the data in a file or a pipe back to the cluster. `-` stands for standard input.
/// Refuses a cluster that has data already, unless `merge`. `spare` is as in [`Source::open`]. Returns what to print.
///
/// # Errors
/// The reason. Unless the text says how much is restored, nothing has changed.
pub(crate) async fn run(
    client: &Connection,
    arguments: Restore,
    spare: Option<&Path>,
) -> Result<String, RestoreError> {
    let source = Source::open(&arguments.file, spare)?;
    let accounts = accounts::report(
        &upload(client, &source, &arguments).await?,
        source.check.has_access(),
    );
    let (n_items, left_out) = (source.check.n_items(), source.check.left_out());
    let secrets = left_out.secrets().map(|secrets| {
        let webhooks = if left_out.lacks_webhooks() { ", and webhooks with `rollcall webhooks add`" } else { "" };
        format!(
            "left out: {secrets}, because the backup was made without --with-hashes. Unless the cluster has them \
             already, make new ones with `rollcall users password` and `rollcall tokens add`{webhooks}\n"
        )
    });
    let (name, history, secrets) = (
        Printable(&source.name),
        left_out.history(),
        secrets.unwrap_or_default(),
    );
    let keys = missing_keys(client).await.unwrap_or_default();
    let sites = unknown_sites(client).await.unwrap_or_default();
    let bridge = former_bridge(source.check.bridge_to()).unwrap_or_default();
    let effects = outside_effects::report(source.check.outside_effects(), arguments.disable_webhooks);
    Ok(format!(
        "restored {n_items} items from {name}\n{history}{secrets}{accounts}{keys}{sites}{bridge}{effects}"
    ))
}

/// Says that the backup is from the time of a bridge, which no restore starts.
fn former_bridge(nodes: &[String]) -> Option<String> {
    (!nodes.is_empty()).then(|| {
        format!(
            "warning: a bridge to Nacos ran at the time of the backup, and is not restored. If this cluster replaces that one and \
             Nacos is still in use, run `rollcall bridge start {} --overwrite` with its login, before `rollcall config complete` \
             and before anybody publishes here\n",
            Printable(nodes.join(" "))
        )
    })
}

/// Names the encryption keys that the node lacks. An older release has no secrets, and `rollcall status` says the same.
async fn missing_keys(client: &Connection) -> Option<String> {
    let all = client
        .list::<ListSecrets, _>(&SecretsQuery::default(), usize::MAX)
        .await
        .ok()?
        .items;
    let unusable = all
        .into_iter()
        .filter(|version| version.state == SecretState::Undecryptable);
    let ids = Vec::from_iter(BTreeSet::from_iter(unusable.filter_map(|version| version.key_id)));
    (!ids.is_empty()).then(|| {
        format!(
            "warning: contents with secrets are refused until encryption_keys_file has the keys with these ids: {}\n",
            Printable(ids.join(", "))
        )
    })
}

/// Warns of rules whose site this cluster lacks, as `rollcall status` does.
async fn unknown_sites(client: &Connection) -> Option<String> {
    let query = OverviewQuery {
        namespace: None,
        minutes: Some(0),
    };
    let problems = client.call::<GetOverview>(&query, &()).await.ok()?.problems;
    let unknown = problems.iter().filter(|it| it.kind == ProblemKind::SiteUnknown);
    let sources = Vec::from_iter(unknown.filter_map(|it| it.message.as_deref()));
    (!sources.is_empty()).then(|| {
        format!(
            "warning: no site provides {}, so fallback rules borrow nothing there. Run `rollcall sites set`; if the backup is \
             of another site, set this cluster's own rules again\n",
            Printable(sources.join(", "))
        )
    })
}

/// Lets the node check all items, and then write them.
async fn upload(
    client: &Connection,
    source: &Source,
    arguments: &Restore,
) -> Result<AccountReport, RestoreError> {
    if !arguments.merge {
        refuse_data(client).await?;
    }
    let accounts = send_all(client, source, arguments, Pass::Check, &mut 0).await?;
    let pass = Pass::Write {
        keeps_times: accounts.keeps_times,
    };
    let mut n_done = 0;
    let sent = send_all(client, source, arguments, pass, &mut n_done).await;
    sent.map_err(|reason| RestoreError::BrokenOff {
        reason: Box::new(reason),
        n_done,
        n_items: source.check.n_items(),
    })?;
    Ok(accounts)
}

/// Refuses a cluster that has persistent data or operator data. Users do not count: a new cluster has its administrator.
async fn refuse_data(client: &Connection) -> Result<(), RestoreError> {
    let mut answer = RETRY
        .run(async || {
            client
                .send(client.request(Method::GET, PATH).query(&[("withUsers", false)]))
                .await
        })
        .await?;
    let mut begin = Vec::new();
    while begin.iter().filter(|byte| **byte == b'\n').count() < 2 {
        match answer.chunk().await {
            Ok(Some(bytes)) => begin.extend_from_slice(&bytes),
            _ => return Err(RestoreError::EmptinessUnknown),
        }
    }
    let second = begin.split(|byte| *byte == b'\n').nth(1).unwrap_or_default();
    if is_end(second) {
        return Ok(());
    }
    Err(RestoreError::HasData(
        String::from_utf8_lossy(second).into_owned(),
    ))
}

/// Sends all items to the node, many at a time, and counts them.
async fn send_all(
    client: &Connection,
    source: &Source,
    arguments: &Restore,
    pass: Pass,
    n_sent: &mut u64,
) -> Result<AccountReport, RestoreError> {
    let mut accounts = AccountReport::default();
    let what = if pass == Pass::Check {
        "Checked"
    } else {
        "Restored"
    };
    let mut progress = Progress::new(what, Some(source.check.n_items()));
    let (mut items, mut body, mut n_lines) = (source.items()?, Vec::new(), 0);
    loop {
        let line = items.next_item()?;
        if n_lines > 0 && line.as_ref().is_none_or(|line| body.len() + line.len() > REQUEST) {
            accounts.merge(send(client, &body, pass).await?);
            *n_sent += n_lines;
            progress.add(n_lines);
            (body, n_lines) = (Vec::new(), 0);
        }
        let Some(line) = line else {
            return Ok(accounts);
        };
        body.extend(match arguments.disable_webhooks {
            true => outside_effects::disable_webhook(line).map_err(|_| RestoreError::Changed)?,
            false => line,
        });
        body.push(b'\n');
        n_lines += 1;
    }
}

async fn send(client: &Connection, body: &[u8], pass: Pass) -> Result<AccountReport, RestoreError> {
    let query = match pass {
        Pass::Check => [("checkOnly", true), ("reportAccounts", true)],
        Pass::Write { keeps_times } => [("checkOnly", false), ("keepTimes", keeps_times)],
    };
    let send = async || {
        let request = client
            .request(Method::POST, PATH)
            .query(&query)
            .header(CONTENT_TYPE, LINES)
            .body(body.to_owned());
        client.send(request).await
    };
    let response = RETRY.run(send).await?.text().await?;
    // A node before 0.6.0 says `ok` also to a check.
    Ok(serde_json::from_str(&response).unwrap_or_default())
}
