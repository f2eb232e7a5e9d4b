//! Merges two edits of one content. Stores nothing.

use rollcall_api_types::ApiError;
use rollcall_api_types::configurations::{MergeBody, MergeChoice, MergeConflict, MergeResult};
use rollcall_core::Limit;
use rollcall_formats::differences::{Choice, Conflict, Merge};

use crate::application::Application;
use crate::configs::api_values::kind_of;
use crate::configs::reading::changed_keys::{alignment_deadline, changed_keys, obstacle};
use crate::configs::request_error::RequestError;

/// The conflicts between the two edits of `body`, and the content that comes of its choices.
///
/// # Errors
/// A content is above the limit, or a conflict does not offer its choice.
pub async fn merge(app: &Application, body: MergeBody) -> Result<MergeResult, RequestError> {
    let longest = body.base.len().max(body.mine.len()).max(body.theirs.len());
    app.executor().node().limits().check(Limit::Message, longest)?;
    let has_choices = !body.choices.is_empty();
    let work = move || {
        let choices = Vec::from_iter(body.choices.iter().map(|choice| match choice {
            MergeChoice::Theirs => Choice::Theirs,
            MergeChoice::Both => Choice::Both,
            _ => Choice::Mine,
        }));
        let texts = [&*body.base, &body.mine, &body.theirs];
        Merge::of(kind_of(body.kind), texts, &choices, Some(alignment_deadline()))
    };
    let merge = app.scans().compare(work).await;
    if let Some(index) = merge.refused_choice {
        let rule = format_args!("conflict {} offers only mine and theirs", index + 1);
        return Err(ApiError::invalid("choices", rule).into());
    }
    let mut result = MergeResult {
        conflicts: merge.conflicts.into_iter().map(conflict).collect(),
        conflict_count: merge.n_conflicts,
        obstacle: merge.obstacle.map(obstacle),
        ..MergeResult::default()
    };
    if has_choices || merge.n_conflicts == 0 {
        result.content = Some(merge.text);
        match merge.unexpected {
            Ok(changes) => result.unexpected = changed_keys(changes),
            Err(error) => result.unexpected.obstacle_after = Some(obstacle(error)),
        }
    }
    Ok(result)
}

fn conflict(found: Conflict) -> MergeConflict {
    let mut shown = MergeConflict::default();
    (shown.path, shown.label, shown.line) = (found.path, found.label, found.line);
    [shown.base, shown.mine, shown.theirs] = found.texts;
    shown.choices = vec![MergeChoice::Theirs, MergeChoice::Mine];
    shown
        .choices
        .extend(found.allows_both.then_some(MergeChoice::Both));
    shown
}
