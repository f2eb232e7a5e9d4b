//! `rollcall config put`, `rollback` and `remove`.

use std::fs;
use std::io::{self, Read};

use rollcall_api_types::bridge::GetBridge;
use rollcall_api_types::configurations::{
    Configuration, PublishBody, PublishConfiguration, RemoveConfiguration, RemoveQuery, RestoreBody,
    RestoreConfiguration,
};
use rollcall_api_types::{ErrorCode, Name, NoQuery, U64};
use rollcall_configs::draft::{ENCRYPTED_PREFIX, kind_of};
use rollcall_configs::refusal::Refusal;
use rollcall_configs::risk::Risk;
use rollcall_formats::syntax;
use rollcall_formats::warning::first_warning;
use rollcall_platform::files::saved_file::{STANDARD_INPUT, TextError, check_no_zero_byte};
use rollcall_platform::printable::Printable;
use rollcall_transfer::import::{broken_rule, content_of};
use tokio::time::Instant;

use super::arguments::{Attributes, Publishing, Put};
use super::open_rollouts::{OpenRollouts, warn_of_rollout};
use super::reference_check::{warn_of_published, wrong_reference};
use super::{clear_text, lookup};
use crate::connection::{Connection, LONG_RETRY};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome, api_name};
use crate::naming::selection::{arguments_for, short_name};
use crate::output::Output;

/// No text has this MD5. So a publication with this condition can only create a configuration.
const NO_MD5: &str = "none";

/// What an author wants to publish.
pub(super) struct Draft<'a> {
    /// `None` keeps the present text.
    pub text: Option<String>,
    pub attributes: Attributes,
    pub md5: Option<&'a str>,
    pub how: Publishing,
    pub is_dry_run: bool,
}

/// `config put`.
pub(super) async fn put(call: &Invocation, arguments: Put) -> Result<String, CommandError> {
    let name = &arguments.of.name(call).await?;
    lookup::check_namespace(call, &name.namespace).await?;
    let draft = Draft {
        text: arguments.file.as_deref().map(read_file).transpose()?,
        attributes: arguments.attributes,
        md5: arguments.md5.as_deref(),
        how: arguments.how,
        is_dry_run: arguments.dry_run,
    };
    publish(call, name, draft).await
}

pub(super) async fn publish(
    call: &Invocation,
    name: &Name,
    draft: Draft<'_>,
) -> Result<String, CommandError> {
    let Draft {
        text,
        attributes,
        md5,
        how,
        is_dry_run,
    } = draft;
    if let Some(blank) = text.as_ref().filter(|text| text.trim().is_empty()) {
        return Err(CommandError::EmptyContent {
            data_id: name.name.clone(),
            rule: broken_rule(&Refusal::NoText(blank.clone())),
        });
    }
    let connection = call.connection.retrying(LONG_RETRY);
    let present = match is_dry_run {
        true => lookup::formal(&connection, name).await?,
        false => lookup::formal(&connection.latest(), name).await?,
    };
    let present = present.as_ref();
    let is_encrypted =
        name.name.starts_with(ENCRYPTED_PREFIX) || present.is_some_and(|it| it.attributes.encrypted);
    let is_clear_text = is_encrypted && text.is_some();
    let (content, md5) = match (text, present, md5) {
        (Some(text), Some(_), _) | (Some(text), None, None | Some(NO_MD5)) => (text, md5),
        // A change of attributes must not take back a text that has come meanwhile.
        (None, Some(present), _) => (present.content.clone(), md5.or(Some(&present.revision.md5))),
        (_, None, _) => return Err(lookup::missing(call, name).await),
    };
    if md5.is_some_and(|md5| md5 != md5_of(present)) {
        return Err(CommandError::Failed(Refusal::Conflict.to_string()));
    }
    if is_clear_text {
        clear_text::check_allowed(call, name)?;
    }
    let refuses = how.refuses_mistakes(call, is_dry_run);
    let new = PublishBody {
        content,
        base_version: version_of(present),
        note: how.why.note,
        // `unset` is a second name for `text`.
        kind: attributes
            .r#type
            .map(|kind| serde_json::from_value(kind.into()).unwrap_or_default()),
        description: attributes.description,
        application: attributes.application,
        tags: attributes.tags.as_deref().map(split_tags),
    };
    if !has_all_of(present, &new) {
        warn_of_rollout(&call.connection, name).await;
    }
    let warning = match is_encrypted && !is_clear_text {
        true => String::new(),
        false => check_content(call, name, present, &new, refuses).await?,
    };
    if is_dry_run {
        return Ok(warning + "found no mistake; nothing is published\n");
    }
    match is_clear_text {
        true => clear_text::publish(call, name, new, md5).await?,
        false => submit(&connection, name, new, md5).await?,
    }
    Ok(warning)
}

/// Checks the syntax and the references to secrets. Returns what [`check_syntax`] does.
async fn check_content(
    call: &Invocation,
    name: &Name,
    present: Option<&Configuration>,
    new: &PublishBody,
    refuses: bool,
) -> Result<String, CommandError> {
    let kind = new
        .kind
        .as_ref()
        .map_or_else(|| kind_to_check(name, present), api_name);
    let warning = check_syntax(name, &kind, &new.content, refuses)?;
    match wrong_reference(&call.connection, name, Some(&kind), &new.content).await? {
        Some(wrong) => Err(CommandError::Failed(wrong)),
        None => Ok(warning),
    }
}

/// Publishes on top of the present version. The only condition of the user is `md5`, so a version that has come meanwhile
/// becomes the new base.
async fn submit(
    connection: &Connection,
    name: &Name,
    mut new: PublishBody,
    md5: Option<&str>,
) -> Result<(), CommandError> {
    let began = Instant::now();
    loop {
        let mut refusal = match connection.call::<PublishConfiguration>(name, &new).await {
            Ok(_) => return Ok(()),
            Err(refusal) if refusal.code == Some(ErrorCode::Conflict) => refusal,
            Err(refusal) => return Err(refusal.into()),
        };
        let present = lookup::formal(&connection.latest(), name).await?;
        let present = present.as_ref();
        if md5.is_some_and(|md5| md5 != md5_of(present)) {
            refusal.text = Refusal::Conflict.to_string();
            return Err(refusal.into());
        }
        // An attempt without a confirmation has taken effect.
        if refusal.doubt.is_some() && has_all_of(present, &new) {
            return Ok(());
        }
        // With the same version, the conflict has another cause, such as a risk.
        if version_of(present) == new.base_version || began.elapsed() >= LONG_RETRY.patience {
            return Err(refusal.into());
        }
        new.base_version = version_of(present);
    }
}

/// The MD5 that a condition must name.
pub(super) fn md5_of(present: Option<&Configuration>) -> &str {
    present.map_or(NO_MD5, |present| &present.revision.md5)
}

fn version_of(present: Option<&Configuration>) -> U64 {
    present.map_or(U64(0), |present| present.revision.version)
}

/// True when a publication would change neither the content nor an attribute.
fn has_all_of(present: Option<&Configuration>, new: &PublishBody) -> bool {
    present.is_some_and(
        |Configuration {
             content, attributes, ..
         }| {
            *content == new.content
                && new.kind.is_none_or(|it| it == attributes.kind)
                && new.description.iter().all(|it| *it == attributes.description)
                && new.application.iter().all(|it| *it == attributes.application)
                && new.tags.iter().all(|it| *it == attributes.tags)
        },
    )
}

/// The tags in a text with commas between them.
pub(super) fn split_tags(tags: &str) -> Vec<String> {
    tags.split(',')
        .map(str::trim)
        .filter(|tag| !tag.is_empty())
        .map(Into::into)
        .collect()
}

impl Publishing {
    /// Whether the command itself refuses a wrong syntax. Otherwise the node decides.
    pub(super) fn refuses_mistakes(&self, call: &Invocation, is_dry_run: bool) -> bool {
        self.check || (is_dry_run && !call.connection.allowed.has(Risk::InvalidContent))
    }
}

/// The type by which to check a new content that names none.
pub(super) fn kind_to_check(name: &Name, present: Option<&Configuration>) -> String {
    present.map_or_else(
        || kind_of(&name.name).to_owned(),
        |present| api_name(&present.attributes.kind),
    )
}

/// Checks a text of this type. A mistake is an error if it `refuses`, and else a line to print once the node has taken the text.
pub(super) fn check_syntax(
    name: &Name,
    kind: &str,
    text: &str,
    refuses: bool,
) -> Result<String, CommandError> {
    let Some(wrong) = syntax::mistake(kind, text) else {
        let warning = first_warning(kind, text).map(|warning| format!("warning: {warning}\n"));
        return Ok(warning.unwrap_or_default());
    };
    let mistake = format!("the text is no {kind}: {wrong}");
    match refuses {
        true => Err(CommandError::Failed(format!(
            "{} is not published, because {mistake}",
            short_name(name)
        ))),
        false => Ok(format!("published, but {}\n", Printable(mistake))),
    }
}

/// `config rollback`.
pub(super) async fn roll_back(
    call: &Invocation,
    name: &Name,
    version: U64,
    note: Option<String>,
) -> Result<Outcome, CommandError> {
    let (base_version, _) = lookup::present(&call.connection.latest_available(), name).await?;
    let body = RestoreBody {
        version,
        base_version,
        note,
    };
    let rollouts = OpenRollouts::read(&call.connection, Some(&name.namespace)).await;
    let restored = call.connection.call::<RestoreConfiguration>(name, &body).await;
    let new = lookup::with_hint(call, name, restored.map_err(Into::into))
        .await?
        .version;
    if new != base_version {
        rollouts.warn_of_change(name);
    }
    warn_of_published(&call.connection, name).await;
    let name = short_name(name);
    Ok(Output::line(format_args!(
        "published version {version} of {name} anew, as version {new}"
    ))
    .into())
}

/// `config remove`.
pub(super) async fn remove(
    call: &Invocation,
    name: Name,
    note: Option<String>,
) -> Result<Outcome, CommandError> {
    let mut done = format!("removed {}", short_name(&name));
    let state = call.connection.call::<GetBridge>(&NoQuery {}, &()).await;
    if !state.is_ok_and(|state| state.bridge.is_some()) {
        done = format!(
            "{done}. `rollcall config undo {}` brings it back",
            arguments_for(&name)
        );
    }
    let present = match lookup::latest(call, &name).await {
        Ok(present) => present,
        Err(CommandError::Refused(refusal)) if refusal.status.is_none() => return Err(refusal.into()),
        Err(error) => return remove_missing(call, name, note).await.ok_or(error),
    };
    warn_of_rollout(&call.connection, &name).await;
    let removal = RemoveQuery {
        name,
        base_version: present.revision.version,
        note,
    };
    call.connection.call::<RemoveConfiguration>(&removal, &()).await?;
    Ok(Output::line(done).into())
}

/// Removes a name that only listeners have. `None` if it is no such name.
async fn remove_missing(call: &Invocation, name: Name, note: Option<String>) -> Option<Outcome> {
    let done = format!(
        "removed {}, which was missing. Its listeners drop their copies",
        short_name(&name)
    );
    let removal = RemoveQuery {
        name,
        base_version: U64(0),
        note,
    };
    call.connection
        .call::<RemoveConfiguration>(&removal, &())
        .await
        .ok()?;
    Some(Output::line(done).into())
}

/// The text in a file, or of standard input.
pub(crate) fn read_file(file: &str) -> Result<String, CommandError> {
    let mut bytes = Vec::new();
    let read = match file {
        STANDARD_INPUT => io::stdin().read_to_end(&mut bytes),
        file => fs::File::open(file).and_then(|mut file| file.read_to_end(&mut bytes)),
    };
    let text = read.map_err(Into::into).and_then(|_| saved_content(bytes));
    text.map_err(|error| CommandError::Read(file.to_owned(), error))
}

/// The content in a file that a person has saved. Unlike one in an export, it cannot have a zero byte.
pub(super) fn saved_content(bytes: Vec<u8>) -> Result<String, TextError> {
    let content = content_of(bytes)?;
    check_no_zero_byte(&content).map(|()| content)
}
