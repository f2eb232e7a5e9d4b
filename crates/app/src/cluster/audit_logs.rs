//! The audit logs of all members as one list.

use std::cmp::Reverse;
use std::io;

use rollcall_api_types::administration::{AuditEntry, AuditQuery};
use rollcall_api_types::{ApiError, ColdSort, MissingMember, MissingReason, Page};
use rollcall_node::rights::Scope;
use rollcall_users::audit_entry::Found;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::application::Application;
use crate::audit::EntryPosition;
use crate::request::member_questions::{self, Answers, Question};
use crate::request::sender::Sender;
use crate::request::value_errors;

/// Longest text of a filter, in bytes. No text in an entry is longer.
const LONGEST: usize = 1 << 10;

/// Asks a member for its newest entries before a place.
#[derive(Serialize, Deserialize)]
pub struct Entries(AuditQuery, Option<EntryPosition>);

impl Question for Entries {
    const NAME: &'static str = "audit";
    type Answer = Result<Vec<(EntryPosition, AuditEntry)>, ApiError>;

    async fn answer(self, app: &Application, _: Scope) -> Self::Answer {
        app.audit().flush().await;
        let own = app.clone();
        let found = app
            .scans()
            .run(move |_| own.audit().search(&self.0, self.1))
            .await;
        found.map_err(ApiError::conflict)
    }
}

/// A page of the entries of all members, the newest first. A member that keeps no files counts as missing.
///
/// # Errors
/// 400 for a wrong cursor or filter, 409 when no member has files that it can read.
pub async fn page(
    app: &Application,
    sender: &Sender,
    mut query: AuditQuery,
) -> Result<Page<AuditEntry>, ApiError> {
    for (field, text) in [
        ("namespace", &query.namespace),
        ("text", &query.text),
        ("who", &query.who),
    ] {
        if text.as_ref().is_some_and(|text| text.len() > LONGEST) {
            return Err(value_errors::too_many_bytes(field, LONGEST));
        }
    }
    let (before, limit) = (query.paging.after()?, query.paging.limit);
    query.paging.cursor = None;
    let Answers { answers, mut missing } =
        member_questions::ask_all(app, sender, Entries(query, before)).await;
    if let Some((_, Err(error))) = answers
        .first()
        .filter(|_| answers.iter().all(|(_, answer)| answer.is_err()))
    {
        return Err(error.clone());
    }
    let mut all = Vec::new();
    for (node, answer) in answers {
        match answer {
            Ok(entries) => all.extend(entries),
            Err(_) => missing.push(MissingMember {
                node: node.into(),
                reason: MissingReason::Silent,
            }),
        }
    }
    all.cold_sort_by_key(|(place, _)| Reverse(*place));
    let page = Page::first(all, limit, |(place, _)| *place).map(|(_, entry)| entry);
    Ok(Page { missing, ..page })
}

/// Asks a member for its last entries, as they stand in its files.
#[derive(Clone, Serialize, Deserialize)]
pub struct LastEntries {
    /// Only entries whose line of JSON has this text.
    pub contains: String,
    /// Largest number of entries.
    pub limit: usize,
}

impl LastEntries {
    /// The answer of this node.
    ///
    /// # Errors
    /// This node has no files that it can read.
    pub async fn here(self, app: &Application) -> io::Result<Found> {
        app.audit().flush().await;
        let (own, limit) = (app.clone(), self.limit);
        let reading = app.scans().run(move |_| own.audit().read(&self.contains, limit));
        let found = Found {
            entries: reading.await?,
            node: app.executor().node().address().into(),
            missing: Vec::new(),
        };
        Ok(last(found, limit))
    }

    /// The last entries of all members. Another member that keeps no files counts as missing.
    ///
    /// # Errors
    /// As [`LastEntries::here`].
    pub async fn everywhere(self, app: &Application) -> io::Result<Found> {
        let (limit, mut all) = (self.limit, self.clone().here(app).await?);
        let others = member_questions::ask_others(app, &Sender::default(), self).await;
        all.missing.extend(
            others
                .missing
                .into_iter()
                .map(|member| SmolStr::from(member.node)),
        );
        for (member, found) in others.answers {
            match found {
                Some(found) => all.entries.extend(found.entries),
                None => all.missing.push(member),
            }
        }
        all.missing.sort_unstable();
        Ok(last(all, limit))
    }
}

/// Keeps the newest `limit` entries, the oldest first.
fn last(mut found: Found, limit: usize) -> Found {
    found.entries.cold_sort_by(|one, other| one.time.cmp(&other.time));
    found.entries.drain(..found.entries.len().saturating_sub(limit));
    found
}

impl Question for LastEntries {
    const NAME: &'static str = "lastAuditEntries";
    /// `None` from a member without files.
    type Answer = Option<Found>;

    async fn answer(self, app: &Application, _: Scope) -> Option<Found> {
        self.here(app).await.ok()
    }
}
