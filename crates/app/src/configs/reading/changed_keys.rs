//! Says which keys an edit changes. It sees only stored contents and those of the caller, so no value of a secret.

use std::time::Duration;

use rollcall_api_types::configurations::{
    ChangedKey, ChangedKeys, ChangedKeysBody, KeyChangeCause, KeyObstacle, OverriddenKey,
};
use rollcall_core::Limit;
use rollcall_formats::differences::{
    ChangeCause, KeyChange, KeyChanges, Keys, KeysError, OverriddenEdit, Typed,
};
use tokio::time::Instant;

use crate::application::Application;
use crate::configs::api_values::kind_of;
use crate::configs::request_error::RequestError;

/// Time for aligning the lists of two contents. It is generous, because a take-over must find the changes that were listed.
const ALIGNMENT_TIME: Duration = Duration::from_secs(2);

/// The keys of a content, if they can be known.
pub(crate) type KnownKeys = Result<Keys, KeyObstacle>;

/// The keys that differ between the two contents of `body`.
///
/// # Errors
/// A content is above the limit.
pub async fn of_contents(app: &Application, body: ChangedKeysBody) -> Result<ChangedKeys, RequestError> {
    let longest = body.before.len().max(body.after.len());
    app.executor().node().limits().check(Limit::Message, longest)?;
    let compare = move || {
        let before = keys_of(kind_of(body.type_before.unwrap_or(body.kind)), &body.before);
        let after = keys_of(kind_of(body.kind), &body.after);
        let mut changes = between(&before, &after, &mut |before, after| {
            KeyChanges::between(before, after, Some(alignment_deadline()))
        });
        if let (Ok(before), Ok(after)) = (&before, &after) {
            changes.overridden = OverriddenEdit::between(before, after)
                .into_iter()
                .map(overridden_key)
                .collect();
        }
        changes
    };
    Ok(app.scans().compare(compare).await)
}

pub(crate) fn alignment_deadline() -> std::time::Instant {
    (Instant::now() + ALIGNMENT_TIME).into_std()
}

pub(crate) fn keys_of(kind: &str, text: &str) -> KnownKeys {
    Keys::of(Typed { kind, text }).map_err(obstacle)
}

pub(super) fn obstacle(error: KeysError) -> KeyObstacle {
    match error {
        KeysError::Format => KeyObstacle::Format,
        KeysError::Syntax => KeyObstacle::Syntax,
        _ => KeyObstacle::Structure,
    }
}

/// What `compare` finds, if the new keys are known. Unknown old ones count as none.
pub(crate) fn between(
    before: &KnownKeys,
    after: &KnownKeys,
    compare: &mut dyn FnMut(&Keys, &Keys) -> KeyChanges,
) -> ChangedKeys {
    let found = after
        .as_ref()
        .map(|after| compare(before.as_ref().unwrap_or(&Keys::default()), after));
    let mut changes = changed_keys(found.unwrap_or_default());
    changes.obstacle_before = before.as_ref().err().copied();
    changes.obstacle_after = after.as_ref().err().copied();
    changes
}

pub(crate) fn changed_keys(found: KeyChanges) -> ChangedKeys {
    ChangedKeys {
        key_count: found.count,
        keys: found.listed.into_iter().map(changed_key).collect(),
        ..ChangedKeys::default()
    }
}

pub(crate) fn cause(cause: ChangeCause) -> KeyChangeCause {
    match cause {
        ChangeCause::DocumentOrder => KeyChangeCause::DocumentOrder,
        ChangeCause::Conversion => KeyChangeCause::Conversion,
    }
}

fn changed_key(change: KeyChange) -> ChangedKey {
    ChangedKey {
        path: change.path,
        selector: change.selector,
        before: change.before,
        after: change.after,
        label: change.label,
        cause: change.cause.map(cause),
    }
}

fn overridden_key(
    OverriddenEdit {
        path,
        lines: [line, winning_line],
    }: OverriddenEdit,
) -> OverriddenKey {
    OverriddenKey {
        path,
        line,
        winning_line,
    }
}
