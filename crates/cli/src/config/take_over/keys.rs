//! `rollcall config take-over`: brings chosen keys of one configuration into another.

use rollcall_api_types::configurations::{PreviewTakeOver, PublishBody, PublishConfiguration, TakeOverBody};
use rollcall_formats::differences::{KeyChange, Typed};
use rollcall_formats::line_diff;
use rollcall_transfer::import::folder::content::in_style_of;

use crate::config::arguments::TakeOver;
use crate::config::open_rollouts::warn_of_rollout;
use crate::config::reference_check::wrong_reference;
use crate::config::{keys, lookup};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome, api_name};
use crate::naming::selection::short_name;
use crate::output::{Output, note};

/// Runs the command. It prints what changes.
pub(crate) async fn run(call: &Invocation, arguments: TakeOver) -> Result<Outcome, CommandError> {
    let (data_id, from) = (
        arguments.data_id.unwrap_or_default(),
        arguments.from.unwrap_or_default(),
    );
    let name = lookup::checked_name(call, &data_id, &arguments.place).await?;
    let other = lookup::counterpart(call, &name, &from, arguments.from_name.as_deref()).await?;
    let target = lookup::latest(call, &name).await?;
    let source = lookup::latest(call, &other).await?;
    let refusal = |why: &str| CommandError::Failed(format!("{} is not changed: {why}", short_name(&name)));
    if [&target, &source].iter().any(|it| it.revision.version.0 == 0) {
        return Err(refusal("one of the two has only gray releases"));
    }
    if target.attributes.encrypted || source.attributes.encrypted {
        return Err(CommandError::Encrypted);
    }
    let kind = target.attributes.kind;
    if kind != source.attributes.kind {
        let [own, other] = [kind, source.attributes.kind].map(|kind| api_name(&kind));
        return Err(refusal(&format!("it is {own}, and the other one is {other}")));
    }
    let body = TakeOverBody {
        content: target.content,
        source: source.content,
        kind,
        keys: arguments.keys,
    };
    let preview = call.connection.call::<PreviewTakeOver>(&name, &body).await?;
    let kind = &api_name(&kind);
    let [before, after] = [&body.content, &body.source].map(|text| Typed { kind, text });
    let aligned = keys::changes(before, after).unwrap_or_default().listed;
    let differs = |key: &&String| {
        preview.keys.iter().any(|it| it.path.as_ref() == Some(*key))
            || aligned.iter().any(|it| it.selector == **key || (it.path == **key && !key.contains('[')))
            // Properties need no number for their document.
            || (kind == "properties" && !key.starts_with('#') && meanings(&aligned, key).next().is_some())
    };
    if preview.keys.len() == preview.key_count
        && let Some(key) = body.keys.iter().find(|key| !differs(key))
    {
        let why =
            format!("{key} is not among the keys that differ. `rollcall config diff --against` lists them");
        return Err(refusal(&why));
    }
    let content = preview
        .content
        .ok_or_else(|| refusal(&why_refused(&aligned, &body.keys)))?;
    let content = in_style_of(&body.content, &content);
    if let Some(wrong) = wrong_reference(&call.connection, &name, None, &content).await? {
        return Err(refusal(&wrong));
    }
    let diff = line_diff::unified(("before", &body.content), ("after", &content));
    warn_of_rollout(&call.connection, &name).await;
    if arguments.dry_run {
        note("this is a dry run; nothing is published");
    } else {
        let new = PublishBody {
            content,
            base_version: target.revision.version,
            note: arguments.why.note,
            ..PublishBody::default()
        };
        let version = call
            .connection
            .call::<PublishConfiguration>(&name, &new)
            .await?
            .version;
        note(format_args!(
            "published {} as version {version}",
            short_name(&name)
        ));
    }
    Ok(Output::Diff(diff).into())
}

/// Why a node has refused to take over these keys.
fn why_refused(changes: &[KeyChange], keys: &[String]) -> String {
    let is_ambiguous = |key: &&String| changes.iter().all(|it| it.selector != **key);
    let mut meant = keys
        .iter()
        .filter(is_ambiguous)
        .map(|key| (key, Vec::from_iter(meanings(changes, key))));
    let Some((key, changes)) = meant.find(|(_, changes)| changes.len() > 1) else {
        return "these keys cannot change without others, as with an alias or an item of a list".to_owned();
    };
    let named = changes
        .iter()
        .map(|it| keys::labelled(&format!("'{}'", it.selector), it.label.as_deref(), None));
    format!(
        "{key} differs in several documents; write one of {}",
        Vec::from_iter(named).join(", ")
    )
}

/// The changes of this key in any document.
fn meanings<'a>(changes: &'a [KeyChange], key: &'a str) -> impl Iterator<Item = &'a KeyChange> {
    fn inner(path: &str) -> &str {
        let numbered = path.strip_prefix('#').and_then(|rest| rest.split_once('.'));
        numbered.map_or(path, |(_, inner)| inner)
    }
    changes.iter().filter(move |it| inner(&it.path) == inner(key))
}
