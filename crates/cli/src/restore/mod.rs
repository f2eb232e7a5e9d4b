//! `rollcall restore`: brings the data of a backup back to a cluster.

mod arguments;
mod backup_file;
mod credentials;
mod error;
mod outside_effects;
mod upload;

use std::collections::BTreeSet;
use std::path::Path;

use reqwest::Method;
use rollcall_api_types::naming::{GetOverview, OverviewQuery, ProblemKind};
use rollcall_api_types::secrets::{ListSecrets, SecretState, SecretsQuery};
use rollcall_platform::printable::Printable;
use rollcall_transfer::backup::PATH;
use rollcall_transfer::backup::whole_file::is_end;

pub(crate) use self::arguments::Restore;
use self::backup_file::BackupFile;
pub(crate) use self::error::RestoreError;
use self::upload::{Plan, Upload};
use crate::backup::RETRY;
use crate::connection::Connection;

/// Brings the data in a file or a pipe back to the cluster. `-` stands for standard input.
/// Refuses a cluster that has data already, unless `merge`. `spare` is as in [`BackupFile::open`]. Returns what to print.
///
/// # Errors
/// The reason. Unless the text says how much is restored, nothing has changed.
pub(crate) async fn run(
    client: &Connection,
    arguments: Restore,
    spare: Option<&Path>,
) -> Result<String, RestoreError> {
    let source = BackupFile::open(&arguments.file, spare)?;
    if !arguments.merge {
        refuse_data(client).await?;
    }
    let plan = upload::check(client, &source, &arguments).await?;
    let mut upload = Upload::new(client, &source, &plan, false);
    let writing = async {
        upload.send_data().await?;
        // Before the credentials, which may end the login of this command.
        let keys = missing_keys(client).await.unwrap_or_default();
        upload.send_credentials().await.map(|()| keys)
    };
    let written = writing.await;
    let keys = written.map_err(|reason| RestoreError::BrokenOff {
        reason: Box::new(reason),
        n_done: upload.n_sent,
        n_items: source.check.n_items(),
        flags: match plan.has_credentials {
            true => "--merge --with-credentials",
            false => "--merge",
        },
    })?;
    upload.finish_without_items().await;
    let n_items = upload
        .n_sent
        .saturating_sub(upload.report.skipped_instances.len() as u64);
    let (name, gaps) = (Printable(&source.name), about_gaps(&source, &plan, &upload));
    let history = source.check.left_out().history();
    let accounts = about_credentials(&source, &plan, &upload);
    let sites = unknown_sites(client).await.unwrap_or_default();
    let bridge = former_bridge(source.check.bridge_to()).unwrap_or_default();
    let effects = plan.webhooks.report(source.check.guarded(), &upload.report);
    Ok(format!(
        "restored {n_items} items from {name}\n{history}{accounts}{gaps}{keys}{sites}{bridge}{effects}"
    ))
}

/// Says which credentials the backup lacks, and what has become of the others.
fn about_credentials(source: &BackupFile, plan: &Plan, upload: &Upload<'_>) -> String {
    let (guarded, left_out) = (source.check.guarded(), source.check.left_out());
    let lacking = left_out.secrets().map(|secrets| {
        let webhooks = if left_out.lacks_webhooks() {
            ", and webhooks with `rollcall webhooks add`"
        } else {
            ""
        };
        format!(
            "left out: {secrets}, because the backup was made without them. Unless the cluster has them \
             already, make new ones with `rollcall users password` and `rollcall tokens add`{webhooks}\n"
        )
    });
    let mut report = lacking.unwrap_or_default();
    if !plan.has_credentials && guarded.n_credentials() > 0 {
        report += credentials::LEFT_ALONE;
    }
    let has_access = plan.has_credentials && !guarded.accounts.is_empty();
    report + &credentials::report(&upload.report, has_access)
}

/// Says which other items are not written, and what the cluster cannot know of the backup.
fn about_gaps(source: &BackupFile, plan: &Plan, upload: &Upload<'_>) -> String {
    let mut report = credentials::about_secrets(&plan.destroyed_secrets, !plan.left_alone.is_empty());
    for instance in &upload.report.skipped_instances {
        report += &format!(
            "warning: left out the instance {}, which has no address\n",
            Printable(instance)
        );
    }
    if let Some(origin) = source.check.origin() {
        report += origin.warning().unwrap_or_default();
        if !upload.report.is_noted {
            report += "the store has not noted this restore, so `rollcall backup` may need --replace to replace this file\n";
        }
    }
    report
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

/// Names the encryption keys that the node lacks. A failure does no harm, since `rollcall status` says the same.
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
