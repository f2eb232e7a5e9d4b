//! Works out the content that has chosen keys of another one. Publishes nothing.

use rollcall_api_types::configurations::{TakeOverBody, TakeOverResult};
use rollcall_core::Limit;
use rollcall_formats::differences::{Differences, Typed, take_changes};
use tokio::time::Instant;

use crate::application::Application;
use crate::configs::api_values::kind_of;
use crate::configs::reading::changed_keys::alignment_deadline;
use crate::configs::reading::compare::difference;
use crate::configs::request_error::RequestError;
use crate::request::scans::PAGE_TIME;

/// The keys that differ, and the content with those that `body` names.
///
/// # Errors
/// A content is above the limit.
pub async fn preview(app: &Application, body: TakeOverBody) -> Result<TakeOverResult, RequestError> {
    for content in [&body.content, &body.source] {
        app.executor()
            .node()
            .limits()
            .check(Limit::Message, content.len())?;
    }
    let work = move || {
        let deadline = Instant::now() + PAGE_TIME;
        let [target, source] = [&body.content, &body.source].map(|text| Typed {
            kind: kind_of(body.kind),
            text,
        });
        let found = Differences::between(source, target, deadline.into_std());
        let is_by_key = found.is_by_key();
        let by_key = if is_by_key { found.listed } else { Vec::new() };
        TakeOverResult {
            keys: by_key.into_iter().map(difference).collect(),
            key_count: if is_by_key { found.count } else { 0 },
            content: take_changes(target, source, &body.keys, Some(alignment_deadline())),
        }
    };
    Ok(app.scans().compare(work).await)
}
