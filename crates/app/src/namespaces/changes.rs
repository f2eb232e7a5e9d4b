//! Changes of namespaces with the rules of the native API. Unlike Nacos, it refuses an unknown namespace, and the removal of
//! one that is in use.

use rollcall_ai::artifact::{ArtifactKind, manifest_group};
use rollcall_api_types::administration::{Namespace, NamespaceTexts};
use rollcall_api_types::{ApiError, DEFAULT_NAMESPACE, ErrorCode, ErrorDetail, ItemKind};
use rollcall_core::limits;
use rollcall_node::NodeError;

use crate::namespaces::{NamespaceError, Namespaces, RemovalError};
use crate::request::naming_error::NamingError;
use crate::request::sender::Sender;
use crate::request::value_errors;

/// Creates a namespace, with a new id if `id` is blank. Returns the id.
///
/// # Errors
/// A text breaks a rule, or the id is taken.
pub fn create(all: &Namespaces<'_>, id: Option<&str>, texts: &NamespaceTexts) -> Result<String, NamingError> {
    let id = id.map(str::trim).filter(|id| !id.is_empty());
    limits::check_namespace(id.unwrap_or_default()).map_err(NodeError::Param)?;
    check(texts)?;
    let name = texts.name.as_deref().or(id);
    let name = name.ok_or_else(|| {
        ApiError::invalid("name", "a namespace without an id needs it").because(ErrorDetail::Required)
    })?;
    match all.create(id, name, texts.description.as_deref().unwrap_or_default()) {
        Ok(id) => {
            set_production(all, &id, texts.production)?;
            Ok(id.into())
        }
        Err(ref error @ NamespaceError::Exists(ref id)) => Err(ApiError::conflict(error)
            .because(ItemKind::Namespace.exists(id))
            .at("namespace")
            .into()),
        Err(NamespaceError::Random(error)) => Err(ApiError::new(ErrorCode::Internal, error).into()),
        Err(NamespaceError::Node(error)) => Err(error.into()),
    }
}

/// Changes what is given.
///
/// # Errors
/// A text breaks a rule, or the namespace is unknown. The default one has only the flag.
pub fn update(
    all: &Namespaces<'_>,
    sender: &Sender,
    id: &str,
    texts: NamespaceTexts,
) -> Result<(), NamingError> {
    check(&texts)?;
    let is_only_flag = texts.production.is_some() && texts.name.is_none() && texts.description.is_none();
    if is_only_flag {
        find(all, sender, id)?;
    } else {
        let present = find_changeable(all, sender, id)?;
        let name = texts.name.unwrap_or(present.name);
        all.update(id, &name, &texts.description.unwrap_or(present.description))?;
    }
    Ok(set_production(all, id, texts.production)?)
}

fn set_production(all: &Namespaces<'_>, id: &str, production: Option<bool>) -> Result<(), NodeError> {
    production.map_or(Ok(()), |is_production| all.set_production(id, is_production))
}

/// Removes a namespace.
///
/// # Errors
/// The namespace is unknown, in use, or the default one.
pub fn remove(all: &Namespaces<'_>, sender: &Sender, id: &str) -> Result<(), NamingError> {
    let present = find_changeable(all, sender, id)?;
    let (services, configurations) = (
        present.services.unwrap_or_default(),
        present.configurations.unwrap_or_default(),
    );
    let (remedy, detail) = match (services, configurations) {
        _ if has_prompts_or_skills(all, id) => (
            "remove its prompts and skills first; see `rollcall prompts` and `rollcall skills`".to_owned(),
            ErrorDetail::NamespaceHasArtifacts,
        ),
        (0, 0) => return all.remove(id).map_err(not_removed),
        _ => (
            format!("remove its services ({services}) and its configurations ({configurations}) first"),
            ErrorDetail::NamespaceInUse {
                services,
                configurations,
            },
        ),
    };
    Err(
        ApiError::conflict(format_args!("the namespace {id} is in use: {remedy}"))
            .because(detail)
            .into(),
    )
}

fn not_removed(error: RemovalError) -> NamingError {
    let detail = match error {
        RemovalError::InFallback(_, ref rule) => ErrorDetail::NamespaceInFallback { rule: rule.clone() },
        RemovalError::HasSecrets(_, versions) => ErrorDetail::NamespaceHasSecrets { versions },
        RemovalError::Node(error) => return error.into(),
    };
    ApiError::conflict(error).because(detail).into()
}

fn has_prompts_or_skills(all: &Namespaces<'_>, id: &str) -> bool {
    let groups = [ArtifactKind::Prompt, ArtifactKind::Skill].map(manifest_group);
    groups
        .iter()
        .any(|group| !all.configurations.in_group(Some(id), group).is_empty())
}

/// One namespace, as `sender` sees it.
///
/// # Errors
/// There is none with this id.
pub fn find(all: &Namespaces<'_>, sender: &Sender, id: &str) -> Result<Namespace, ApiError> {
    let found = all.shown(sender).into_iter().find(|namespace| namespace.id == id);
    found.ok_or_else(|| {
        ApiError::not_found(format_args!("there is no namespace with the id {id:?}"))
            .because(ItemKind::Namespace.missing(id))
    })
}

fn find_changeable(all: &Namespaces<'_>, sender: &Sender, id: &str) -> Result<Namespace, ApiError> {
    match id {
        DEFAULT_NAMESPACE => Err(
            ApiError::invalid("namespace", "the default namespace cannot be changed")
                .because(ErrorDetail::DefaultNamespace),
        ),
        id => find(all, sender, id),
    }
}

fn check(texts: &NamespaceTexts) -> Result<(), NamingError> {
    if texts.name.as_ref().is_some_and(|name| name.trim().is_empty()) {
        return Err(value_errors::blank("name").into());
    }
    let checked = limits::check_namespace_name(texts.name.as_deref().unwrap_or_default())
        .and_then(|()| limits::check_namespace_desc(texts.description.as_deref().unwrap_or_default()));
    Ok(checked.map_err(NodeError::Param)?)
}
