//! Finds the configurations that a command names, and says what is wrong with a name that matches nothing.

use rollcall_api_types::configurations::{
    Configuration, ConfigurationQuery, ConfigurationsQuery, GetConfiguration, ListConfigurations,
};
use rollcall_api_types::{ColdSort, DEFAULT_GROUP, ErrorCode, Name, U64};
use rollcall_configs::draft;
use rollcall_core::model::glob;
use rollcall_transfer::import::broken_rule;

use super::arguments::{OneConfiguration, Several};
use crate::common_flags::{InGroup, InNamespace};
use crate::connection::{Connection, Refusal};
use crate::error::CommandError;
use crate::invocation::Invocation;
use crate::naming::selection::suggestion;
use crate::typed_name::TypedName;

/// The number of configurations that a message suggests.
const SUGGESTED: usize = 5;

/// The full name of a configuration, unless it breaks a rule.
pub(super) async fn checked_name(
    call: &Invocation,
    text: &str,
    flags: &InGroup,
) -> Result<Name, CommandError> {
    let name = call.full_name(TypedName::of_configuration(text), flags).await?;
    match draft::key(&name.namespace, &name.group, &name.name) {
        Err(refusal) if !name.name.is_empty() => Err(CommandError::InvalidName {
            data_id: name.name,
            rule: broken_rule(&refusal),
        }),
        _ => Ok(name),
    }
}

/// The configuration in `namespace` that stands opposite to `own`. It has the same group and name, unless `text` gives others.
pub(super) async fn counterpart(
    call: &Invocation,
    own: &Name,
    namespace: &str,
    text: Option<&str>,
) -> Result<Name, CommandError> {
    let place = InGroup {
        within: InNamespace {
            namespace: Some(namespace.into()),
        },
        group: Some(own.group.clone()),
    };
    checked_name(call, text.unwrap_or(&own.name), &place).await
}

impl OneConfiguration {
    pub(super) async fn name(&self, call: &Invocation) -> Result<Name, CommandError> {
        checked_name(call, &self.data_id, &self.place).await
    }
}

impl Several {
    /// The names that the arguments mean, in order. Fails for an argument that matches nothing.
    pub(super) async fn names(&self, call: &Invocation) -> Result<Vec<Name>, CommandError> {
        let all = [format!("{}@@*", self.place.group.as_deref().unwrap_or("*"))];
        let mut names = Vec::new();
        for text in if self.data_id.is_empty() {
            &all[..]
        } else {
            &self.data_id
        } {
            let wanted = call
                .full_name(TypedName::of_configuration(text), &self.place)
                .await?;
            let found = matching(call, Some(&wanted.namespace), Some(&wanted.group), &wanted.name).await?;
            if found.is_empty() {
                return Err(missing(call, &wanted).await);
            }
            names.extend(found);
        }
        names.sort();
        names.dedup();
        Ok(names)
    }
}

/// The configurations with a text for everybody whose data id fits a pattern.
async fn matching(
    call: &Invocation,
    namespace: Option<&str>,
    group: Option<&str>,
    pattern: &str,
) -> Result<Vec<Name>, CommandError> {
    let query = ConfigurationsQuery {
        namespace: namespace.map(Into::into),
        group: group.map(Into::into),
        text: Some(pattern.into()),
        ..ConfigurationsQuery::default()
    };
    let found = call
        .connection
        .list::<ListConfigurations, _>(&query, usize::MAX)
        .await?;
    let formal = found.items.into_iter().filter(|it| it.revision.version.0 > 0);
    Ok(formal
        .map(|it| it.name)
        .filter(|name| glob::matches(pattern, &name.name))
        .collect())
}

/// Fails for a namespace that nobody has created and that holds nothing. A refusal is left to the command itself, which
/// then names the right that it needs.
pub(super) async fn check_namespace(call: &Invocation, id: &str) -> Result<(), CommandError> {
    let query = ConfigurationsQuery {
        namespace: Some(id.into()),
        ..ConfigurationsQuery::default()
    };
    match call
        .list_in::<ListConfigurations, _>(Some(id), &query, Some(1))
        .await
    {
        Ok(_) => Ok(()),
        Err(CommandError::Refused(refusal)) if refusal.status.is_some() => Ok(()),
        Err(error) => Err(error),
    }
}

/// A version of a configuration, or the present one.
pub(super) async fn read(
    call: &Invocation,
    name: &Name,
    version: Option<U64>,
) -> Result<Configuration, CommandError> {
    with_hint(
        call,
        name,
        get(&call.connection, name, version).await.map_err(Into::into),
    )
    .await
}

/// The present version, for a write that depends on it.
pub(super) async fn latest(call: &Invocation, name: &Name) -> Result<Configuration, CommandError> {
    let found = get(&call.connection.latest_available(), name, None).await;
    with_hint(call, name, found.map_err(Into::into)).await
}

async fn get(connection: &Connection, name: &Name, version: Option<U64>) -> Result<Configuration, Refusal> {
    let name = name.clone();
    connection
        .call::<GetConfiguration>(&ConfigurationQuery { name, version }, &())
        .await
}

/// The present version; 0 if there is no text for everybody. Also the configuration, if it has any release.
pub(super) async fn present(
    connection: &Connection,
    name: &Name,
) -> Result<(U64, Option<Configuration>), CommandError> {
    match get(connection, name, None).await {
        Ok(found) => Ok((found.revision.version, Some(found))),
        Err(refusal) if refusal.code == Some(ErrorCode::NotFound) => Ok((U64(0), None)),
        Err(refusal) => Err(refusal.into()),
    }
}

/// The configuration, if it has a text for everybody.
pub(super) async fn formal(
    connection: &Connection,
    name: &Name,
) -> Result<Option<Configuration>, CommandError> {
    let (version, found) = present(connection, name).await?;
    Ok(found.filter(|_| version.0 > 0))
}

/// The failure for a configuration that does not exist.
pub(super) async fn missing(call: &Invocation, name: &Name) -> CommandError {
    hinted(call, name, CommandError::NoConfiguration(name.clone())).await
}

/// Adds to the failure for a missing configuration where one of this name is.
pub(super) async fn with_hint<T>(
    call: &Invocation,
    name: &Name,
    result: Result<T, CommandError>,
) -> Result<T, CommandError> {
    match result {
        Err(error) if error.is_not_found() => Err(hinted(call, name, error).await),
        result => result,
    }
}

async fn hinted(call: &Invocation, name: &Name, error: CommandError) -> CommandError {
    if let Err(unknown @ CommandError::NoNamespace(_)) = check_namespace(call, &name.namespace).await {
        return unknown;
    }
    let mut others = match matching(call, None, None, &name.name).await {
        Ok(others) => others,
        // Another program says 404 to everything.
        Err(CommandError::Refused(refusal)) if refusal.code == Some(ErrorCode::UnknownPath) => {
            return CommandError::Refused(Refusal {
                text: format!("{error}, or {}", refusal.text),
                ..refusal
            });
        }
        Err(_) => Vec::new(),
    };
    if others.is_empty() || others.contains(name) || name.name.contains('*') {
        return error;
    }
    others.cold_sort_by_key(|other| (other.namespace != name.namespace, other.group != DEFAULT_GROUP));
    CommandError::Failed(
        match others.first().filter(|first| first.namespace == name.namespace) {
            Some(first) => format!("{error}. Try -g {}", first.group),
            None => format!("{error}{}", suggestion(others.iter().take(SUGGESTED))),
        },
    )
}
