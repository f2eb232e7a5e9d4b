//! Replaces an encrypted content with clear text, for `--allow clear-text`. The native API changes no encrypted content, so this
//! takes the API of Nacos.

use reqwest::Method;
use rollcall_api_types::Name;
use rollcall_api_types::configurations::{Configuration, PublishBody};
use rollcall_configs::draft::{TEXT, kind_of};
use rollcall_configs::risk::{Risk, way_to_insist};
use serde_json::Value;

use super::server::{Server, parameters};
use crate::connection::author;
use crate::error::CommandError;
use crate::invocation::{Invocation, api_name};
use crate::naming::selection::short_name;

/// Refuses clear text for an encrypted configuration, unless the user insists.
pub(super) fn check_allowed(call: &Invocation, name: &Name) -> Result<(), CommandError> {
    if call.connection.allowed.has(Risk::ClearText) {
        return Ok(());
    }
    Err(CommandError::Failed(format!(
        "{} is encrypted, but this command would store clear text. Publish it with a client that has the plug-in for \
         encryption. {}",
        short_name(name),
        way_to_insist(Risk::ClearText.name())
    )))
}

/// True for a content with an encryption key. The native API also calls one encrypted that has only the name for it.
pub(super) async fn has_key(call: &Invocation, present: &Configuration) -> Result<bool, CommandError> {
    if !present.attributes.encrypted {
        return Ok(false);
    }
    let found = Server::of(call).await?.find(&present.name).await?;
    let key = found.and_then(|found| found.encrypted_data_key);
    Ok(key.is_some_and(|key| !key.is_empty()))
}

/// Publishes without a key. Attributes that `new` leaves out stay. With `md5`, the present content must have this MD5.
pub(super) async fn publish(
    call: &Invocation,
    name: &Name,
    new: PublishBody,
    md5: Option<&str>,
) -> Result<(), CommandError> {
    if new.note.is_some() {
        return Err(CommandError::Failed(format!(
            "{} is encrypted, so its history cannot keep a note. Remove --note",
            short_name(name)
        )));
    }
    let server = Server::of(call).await?;
    let present = server.find(name).await?.unwrap_or_default();
    let kind = match present.r#type {
        // `text` would switch the node's check off, although most writers store it without meaning that.
        Some(present) => Some(present).filter(|present| present != TEXT),
        None => Some(kind_of(&name.name).into()),
    };
    // The node keeps application and tags by itself.
    let values = [
        ("srcUser", author()),
        ("content", Some(new.content)),
        ("type", new.kind.as_ref().map(api_name).or(kind)),
        ("appName", new.application),
        ("configTags", new.tags.map(|tags| tags.join(","))),
        ("desc", new.description.or(present.desc)),
        ("use", present.r#use),
        ("effect", present.effect),
        ("schema", present.schema),
    ];
    let mut form = parameters(name).to_vec();
    form.extend(
        values
            .iter()
            .filter_map(|(field, value)| Some((*field, value.as_deref()?))),
    );
    let request = server.request(Method::POST, "/v3/admin/cs/config").form(&form);
    let request = md5
        .iter()
        .fold(request, |request, md5| request.header("casMd5", *md5));
    server.send::<Value>(request).await?;
    Ok(())
}
