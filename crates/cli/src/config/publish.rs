//! `rollcall config put`, `rollback` and `remove`.

use std::fs;
use std::io::{self, Read};

use rollcall_api_types::bridge::GetBridge;
use rollcall_api_types::configurations::{
    self, PublishBody, PublishConfiguration, RemoveConfiguration, RemoveQuery, RestoreBody,
    RestoreConfiguration,
};
use rollcall_api_types::{Name, NoQuery, U64};
use rollcall_configs::draft::{ENCRYPTED_PREFIX, TEXT, kind_of};
use rollcall_configs::refusal::Refusal;
use rollcall_configs::risk::{Risk, way_to_insist};
use rollcall_formats::syntax;
use rollcall_formats::warning::first_warning;
use rollcall_platform::files::saved_file::{STANDARD_INPUT, TextError, check_no_zero_byte};
use rollcall_platform::printable::Printable;
use rollcall_transfer::import::{broken_rule, content_of};

use super::arguments::{Attributes, Publishing, Put};
use super::lookup;
use super::open_rollouts::{OpenRollouts, warn_of_rollout};
use super::reference_check::{warn_of_published, wrong_reference};
use super::server::{Configuration, Server};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome, api_name};
use crate::naming::selection::{arguments_for, short_name};
use crate::output::Output;

/// No text has this MD5. So a publication with this condition can only create a configuration.
pub(super) const NO_MD5: &str = "none";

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
pub(super) async fn put(call: &Invocation, server: &Server, arguments: Put) -> Result<String, CommandError> {
    let name = &arguments.of.name(call).await?;
    lookup::check_namespace(call, &name.namespace).await?;
    let draft = Draft {
        text: arguments.file.as_deref().map(read_file).transpose()?,
        attributes: arguments.attributes,
        md5: arguments.md5.as_deref(),
        how: arguments.how,
        is_dry_run: arguments.dry_run,
    };
    publish(call, server, name, draft).await
}

pub(super) async fn publish(
    call: &Invocation,
    server: &Server,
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
    let mut new = match (server.find_whole(&name.clone().into()).await?, md5) {
        (Some(now), _) => now,
        (None, None | Some(NO_MD5)) if text.is_some() => Configuration::default(),
        // The server would create a missing configuration, because clients rely on that.
        (None, _) => return Err(lookup::missing(call, name).await),
    };
    if is_dry_run && md5.is_some_and(|md5| md5 != new.md5.as_deref().unwrap_or(NO_MD5)) {
        return Err(CommandError::Failed(Refusal::Conflict.to_string()));
    }
    // A change of attributes must not take back a text that has come meanwhile.
    let md5 = md5
        .map(str::to_owned)
        .or(new.md5.clone().filter(|_| text.is_none()));
    if text.is_some() {
        drop_key(call, name, &mut new)?;
    }
    let checked_kind = attributes.r#type.clone().unwrap_or_else(|| {
        let present = new.r#type.as_deref().zip(new.content.as_deref());
        kind_to_check(name, present)
    });
    let differs = |wanted: &Option<String>, present: &Option<String>| {
        wanted
            .as_deref()
            .is_some_and(|wanted| wanted != present.as_deref().unwrap_or_default())
    };
    if differs(&text, &new.content)
        || differs(&attributes.description, &new.desc)
        || differs(&attributes.application, &new.app_name)
        || differs(&attributes.tags, &new.config_tags)
        || differs(&attributes.r#type, &new.r#type)
    {
        warn_of_rollout(&call.connection, name).await;
    }
    new.content = text.or(new.content);
    set_attributes(&mut new, name, attributes, how.why.note.is_some());
    let content = new.content.as_deref().filter(|_| refuse_encrypted(&new).is_ok());
    let refuses = how.refuses_mistakes(call, is_dry_run);
    let warning = content.map(|content| check_syntax(name, &checked_kind, content, refuses));
    let warning = warning.transpose()?.unwrap_or_default();
    if let Some(wrong) = wrong_reference(
        &call.connection,
        name,
        Some(&checked_kind),
        content.unwrap_or_default(),
    )
    .await?
    {
        return Err(CommandError::Failed(wrong));
    }
    match how.why.note {
        _ if is_dry_run => return Ok(warning + "found no mistake; nothing is published\n"),
        // Only the native API keeps a note. It needs a base version, and all members of a release that has it.
        Some(note) => publish_with_note(call, name, new, md5, note).await?,
        None => server.publish(&name.clone().into(), &new, md5.as_deref()).await?,
    }
    Ok(warning)
}

/// Leaves the attributes in `new` that must be sent. The node keeps application and tags by itself, and the native API all.
fn set_attributes(new: &mut Configuration, name: &Name, wanted: Attributes, is_native: bool) {
    let kind = match new.r#type.take() {
        // `text` would switch the node's check off, although most writers store it without meaning that.
        Some(present) => Some(present).filter(|present| present != TEXT),
        None => Some(kind_of(&name.name).into()),
    };
    new.r#type = wanted.r#type.or(kind.filter(|_| !is_native));
    new.desc = wanted.description.or(new.desc.take().filter(|_| !is_native));
    (new.app_name, new.config_tags) = (wanted.application, wanted.tags);
}

async fn publish_with_note(
    call: &Invocation,
    name: &Name,
    new: Configuration,
    md5: Option<String>,
    note: String,
) -> Result<(), CommandError> {
    let (base_version, present) = lookup::present(&call.connection.latest_available(), name).await?;
    let present = present.filter(|_| base_version.0 > 0);
    let present_md5 = present.as_ref().map_or(NO_MD5, |present| &present.revision.md5);
    if md5.is_some_and(|md5| md5 != present_md5) {
        return Err(CommandError::Failed(Refusal::Conflict.to_string()));
    }
    let body = PublishBody {
        content: new.content.unwrap_or_default(),
        base_version,
        note: Some(note),
        kind: serde_json::from_value(new.r#type.into()).ok(),
        description: new.desc,
        application: new.app_name,
        tags: new.config_tags.as_deref().map(split_tags),
    };
    call.connection.call::<PublishConfiguration>(name, &body).await?;
    Ok(())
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

/// The type by which to check a new content, given the `present` type and content. For a `text`, the extension counts as long as the
/// content fits it.
pub(super) fn kind_to_check(name: &Name, present: Option<(&str, &str)>) -> String {
    let by_name = kind_of(&name.name);
    match present {
        Some((kind, content)) if kind != TEXT || syntax::mistake(by_name, content).is_some() => {
            kind.to_owned()
        }
        _ => by_name.to_owned(),
    }
}

/// The same for what the native API shows.
pub(super) fn kind_to_check_after(name: &Name, present: Option<&configurations::Configuration>) -> String {
    let present = present.map(|it| (api_name(&it.attributes.kind), it.content.as_str()));
    kind_to_check(
        name,
        present.as_ref().map(|(kind, content)| (kind.as_str(), *content)),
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

/// Prepares a configuration for a text that this command has not encrypted, if the user allows that.
fn drop_key(call: &Invocation, name: &Name, new: &mut Configuration) -> Result<(), CommandError> {
    let is_encrypted = name.name.starts_with(ENCRYPTED_PREFIX) || refuse_encrypted(new).is_err();
    if is_encrypted && !call.connection.allowed.has(Risk::ClearText) {
        return Err(CommandError::Failed(format!(
            "{} is encrypted, but this command would store clear text. Publish it with a client that has the plug-in for \
             encryption. {}",
            short_name(name),
            way_to_insist(Risk::ClearText.name())
        )));
    }
    new.encrypted_data_key = None;
    Ok(())
}

/// Refuses to replace an encrypted text. Clients would decrypt the new text with the former key, and fail.
pub(super) fn refuse_encrypted(now: &Configuration) -> Result<(), CommandError> {
    match now.encrypted_data_key.as_deref() {
        None | Some("") => Ok(()),
        Some(_) => Err(CommandError::Encrypted),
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
