//! Who has lately changed the configurations of a pattern. Frameworks write configurations too, and a rule would stop them.

use std::ops::ControlFlow;

use rollcall_api_types::review::{RecentWriter, RulePreview};
use rollcall_api_types::{Name, Time};
use rollcall_configs::draft::store_key;
use rollcall_consensus::parts::configurations::rules::Pattern;
use rollcall_consensus::parts::configurations::{Recorded, recorded_before};
use rollcall_consensus::tables::{ReadRows, RowsError};
use rollcall_core::Millis;

use super::administration::pattern_of;
use crate::application::Application;
use crate::configs::request_error::RequestError;

/// How far the preview looks back.
const PERIOD: Millis = Millis(7 * 86_400_000);
/// Largest number of writers in a preview.
const SHOWN: usize = 100;

/// Whom a rule with this pattern would concern.
///
/// # Errors
/// A wrong pattern, or an error of the store.
pub async fn preview(app: &Application, pattern: &str) -> Result<RulePreview, RequestError> {
    let (pattern, since) = (
        pattern_of(app, pattern)?,
        (app.executor().now().earliest() - PERIOD).0,
    );
    let (table, place) = (
        app.configurations().table().clone(),
        app.configurations().reads.may_search().await,
    );
    let read = app.store().read(move |rows| {
        let (mut preview, _place) = (writers(rows, &pattern, since)?, place);
        table.scan_after(None, None, |key, _| {
            preview.configurations += usize::from(pattern.matches(&store_key(key)));
            ControlFlow::Continue(())
        });
        Ok(preview)
    });
    let (mut preview, accounts) = (read.await?, app.users().directory().accounts.clone());
    for writer in &mut preview.writers {
        let name = writer.author.as_deref().unwrap_or_default();
        let account = match name.strip_prefix("token ") {
            Some(token) => accounts.machines.get(token),
            None => accounts.users.get(name),
        };
        writer.roles = account
            .iter()
            .flat_map(|account| &account.roles)
            .map(ToString::to_string)
            .collect();
    }
    Ok(preview)
}

fn writers(rows: &dyn ReadRows, pattern: &Pattern, since: u64) -> Result<RulePreview, RowsError> {
    let (mut writers, mut truncated) = (Vec::<RecentWriter>::new(), false);
    recorded_before(rows, u64::MAX, |_, Recorded { entry, .. }| {
        if entry.time < since {
            return ControlFlow::Break(());
        }
        if !pattern.matches(&entry.key) {
            return ControlFlow::Continue(());
        }
        let author = Some(entry.by.name().proposer).filter(|user| !user.is_empty());
        let is_full = writers.len() == SHOWN;
        let is_same = |known: &&mut RecentWriter| {
            known.author.as_deref() == author && (author.is_some() || known.ip == entry.by.ip)
        };
        match writers.iter_mut().find(is_same) {
            Some(known) => known.changes += 1,
            None if is_full => truncated = true,
            None => writers.push(RecentWriter {
                author: author.map(str::to_owned),
                roles: Vec::new(),
                changes: 1,
                ip: entry.by.ip.to_string(),
                time: Time(entry.time),
                configuration: Name::new(entry.key.namespace, entry.key.group, entry.key.data_id),
            }),
        }
        ControlFlow::Continue(())
    })?;
    Ok(RulePreview {
        pattern: pattern.to_string(),
        configurations: 0,
        writers,
        truncated,
    })
}
