//! Sends the items of a backup to a node: first to check all, then to write them.
//!
//! Credentials are written last. So applications that log in never meet a half-filled cluster, and a new password of the
//! administrator who runs the restore does not interrupt it.

use std::collections::BTreeSet;

use reqwest::Method;
use reqwest::header::CONTENT_TYPE;
use rollcall_transfer::backup::item::Item;
use rollcall_transfer::backup::restore_report::RestoreReport;
use rollcall_transfer::backup::{LINES, PATH};
use smol_str::SmolStr;

use super::arguments::Restore;
use super::backup_file::BackupFile;
use super::error::RestoreError;
use super::outside_effects::Webhooks;
use crate::backup::RETRY;
use crate::connection::Connection;
use crate::progress::Progress;

/// Largest length of a request with several lines, in bytes. A longer line travels alone.
const REQUEST: usize = 400 << 10;

/// What a restore writes. The check decides that, because it sees the cluster before the first write.
pub(super) struct Plan {
    pub(super) has_credentials: bool,
    pub(super) webhooks: Webhooks,
    keeps_times: bool,
    /// The versions of secrets that the backup has, and the cluster has destroyed.
    pub(super) destroyed_secrets: BTreeSet<SmolStr>,
    /// The lines that are not sent because of these, by their places in [`Upload::send_data`].
    pub(super) left_alone: BTreeSet<u64>,
}

/// One pass over the items.
pub(super) struct Upload<'a> {
    client: &'a Connection,
    source: &'a BackupFile,
    plan: &'a Plan,
    is_check: bool,
    progress: Progress,
    pub(super) n_sent: u64,
    pub(super) report: RestoreReport,
    /// The places of the sent lines that have or name a destroyed secret.
    needing_destroyed: BTreeSet<u64>,
}

/// Lets the node check all items, and decides which to write.
pub(super) async fn check(
    client: &Connection,
    source: &BackupFile,
    arguments: &Restore,
) -> Result<Plan, RestoreError> {
    let plan = Plan {
        has_credentials: true,
        webhooks: arguments.webhooks(),
        keeps_times: false,
        destroyed_secrets: BTreeSet::new(),
        left_alone: BTreeSet::new(),
    };
    let mut check = Upload::new(client, source, &plan, true);
    check.send_data().await?;
    check.send_credentials().await?;
    // Without `--merge` the cluster has no data, and accounts that the backup does not know were made for the restore.
    let is_rebuilt = !check.report.shares_credentials && (check.report.keeps_times || !arguments.merge);
    Ok(Plan {
        has_credentials: is_rebuilt || arguments.with_credentials,
        keeps_times: check.report.keeps_times || is_rebuilt,
        webhooks: plan.webhooks,
        destroyed_secrets: check.report.destroyed_secrets,
        left_alone: match arguments.with_credentials {
            true => BTreeSet::new(),
            false => check.needing_destroyed,
        },
    })
}

impl<'a> Upload<'a> {
    pub(super) fn new(
        client: &'a Connection,
        source: &'a BackupFile,
        plan: &'a Plan,
        is_check: bool,
    ) -> Self {
        let what = if is_check { "Checked" } else { "Restored" };
        Upload {
            client,
            source,
            plan,
            is_check,
            progress: Progress::new(what, Some(source.check.n_items())),
            n_sent: 0,
            report: RestoreReport::default(),
            needing_destroyed: BTreeSet::new(),
        }
    }

    /// Sends all but the credentials, the webhooks last.
    pub(super) async fn send_data(&mut self) -> Result<(), RestoreError> {
        let (source, left_alone) = (self.source, &self.plan.left_alone);
        let (guarded, mut items) = (source.check.guarded(), source.items()?);
        // The first counts all items, and the second those that are not guarded.
        let mut is_guarded = (0..).map(|place| guarded.places.contains(&place));
        let mut is_left_alone = (0..).map(|place| left_alone.contains(&place));
        let next = || loop {
            let line = items.next_item()?;
            if line.is_none() || (is_guarded.next() == Some(false) && is_left_alone.next() == Some(false)) {
                return Ok(line);
            }
        };
        self.send_lines(next, &[]).await?;
        self.send_items(&self.plan.webhooks.items(guarded), None).await
    }

    /// Sends the credentials, if the plan has them.
    pub(super) async fn send_credentials(&mut self) -> Result<(), RestoreError> {
        if !self.plan.has_credentials {
            return Ok(());
        }
        let guarded = self.source.check.guarded();
        self.send_items(guarded.token_keys.iter().chain(&guarded.sites), None)
            .await?;
        // From the keys, the node knows whose tokens stay valid.
        self.send_items(&guarded.accounts, guarded.token_keys.as_ref())
            .await
    }

    /// Ends a restore that has nothing to write. A node of the previous release refuses that, and could note nothing anyway.
    pub(super) async fn finish_without_items(&mut self) {
        if self.n_planned() == 0 && self.source.check.origin().is_some() {
            let _ = self.send(&[], true).await;
        }
    }

    /// The number of items to send.
    fn n_planned(&self) -> u64 {
        let guarded = self.source.check.guarded();
        let n_credentials = if self.plan.has_credentials {
            guarded.n_credentials()
        } else {
            0
        };
        let n_unsent =
            guarded.places.len() - guarded.webhooks.len() - n_credentials + self.plan.left_alone.len();
        self.source.check.n_items() - n_unsent as u64
    }

    /// Each request begins with `head`.
    async fn send_items(
        &mut self,
        items: impl IntoIterator<Item = &Item>,
        head: Option<&Item>,
    ) -> Result<(), RestoreError> {
        let lines: Result<Vec<_>, _> = items.into_iter().map(serde_json::to_vec).collect();
        let mut lines = lines?.into_iter();
        let head = head.map(serde_json::to_string).transpose()?;
        let head = head.map(|line| line + "\n").unwrap_or_default();
        self.send_lines(|| Ok(lines.next()), head.as_bytes()).await
    }

    /// Sends lines, many at a time, and counts them.
    async fn send_lines(
        &mut self,
        mut next: impl FnMut() -> Result<Option<Vec<u8>>, RestoreError>,
        head: &[u8],
    ) -> Result<(), RestoreError> {
        let (mut body, mut n_lines) = (head.to_vec(), 0);
        loop {
            let line = next()?;
            if n_lines > 0 && line.as_ref().is_none_or(|line| body.len() + line.len() > REQUEST) {
                self.send(&body, self.n_sent + n_lines == self.n_planned())
                    .await?;
                self.n_sent += n_lines;
                self.progress.add(n_lines);
                (body, n_lines) = (head.to_vec(), 0);
            }
            let Some(line) = line else { return Ok(()) };
            body.extend(line);
            body.push(b'\n');
            n_lines += 1;
        }
    }

    /// The last request also says that the restore is finished, because its credentials may end the login of this command.
    async fn send(&mut self, body: &[u8], is_last: bool) -> Result<(), RestoreError> {
        let client = self.client;
        let origin = self.source.check.origin().filter(|_| is_last && !self.is_check);
        let finishes = origin.map(|origin| ("finishes", origin.position.to_string()));
        let query = [
            ("checkOnly", self.is_check),
            ("reportAccounts", true),
            // The plan leaves out those that must not be written.
            ("withCredentials", true),
            ("keepTimes", self.plan.keeps_times),
            ("enableWebhooks", self.plan.webhooks == Webhooks::Enabled),
        ];
        let send = async || {
            let request = client
                .request(Method::POST, PATH)
                .query(&query)
                .query(finishes.as_slice())
                .header(CONTENT_TYPE, LINES)
                .body(body.to_owned());
            client.send(request).await
        };
        let response = RETRY.run(send).await?.text().await?;
        let report: RestoreReport = serde_json::from_str(&response).map_err(RestoreError::Report)?;
        let places = report.lines_of_destroyed_secrets.iter();
        self.needing_destroyed
            .extend(places.map(|place| self.n_sent.saturating_add(*place)));
        self.report.merge(report);
        Ok(())
    }
}
