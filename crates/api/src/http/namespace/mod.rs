//! Namespaces: the default one, all that operators created, and all that have a service or a configuration.

pub mod v1;
pub mod v3;

use http::StatusCode;
use rollcall_app::namespaces::NamespaceError;
use rollcall_app::namespaces::reuse::{self, ReuseError};
use rollcall_app::naming::error::RecordError;
use rollcall_core::limits;
use rollcall_node::NamespaceStatus;
use rollcall_node::operators::services_and_namespaces::DEFAULT_NAMESPACE;
use rollcall_wire::api_version::{Api, MissingText};
use serde::Serialize;
use smol_str::SmolStr;

use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::{Code, HttpFailure};

handlers! {
    LIST: now list -> Data, "Lists the namespaces";
    GET: now get -> Data, "Returns one namespace", required "namespaceId";
    CREATE: waits create -> Data, "Creates a namespace", required "namespaceId namespaceName", optional "namespaceDesc";
    UPDATE: now update -> Data, "Changes name and description of a namespace", required "namespaceId namespaceName",
        optional "namespaceDesc";
    REMOVE: now remove -> Data, "Removes name and description of a namespace. The services stay", required "namespaceId";
}

/// A namespace in answers.
#[derive(Clone, PartialEq, Eq, Serialize, Debug)]
#[serde(rename_all = "camelCase")]
pub struct Namespace {
    namespace: String,
    namespace_show_name: String,
    namespace_desc: Option<String>,
    quota: u32,
    config_count: usize,
    r#type: u8,
}

impl Namespace {
    fn of(status: &NamespaceStatus, n_configurations: usize, api: Api) -> Self {
        let is_default = status.id == DEFAULT_NAMESPACE;
        let (id, desc) = if is_default {
            (api.default_namespace(), "Default Namespace")
        } else {
            let desc = status.settings.as_ref().map(|said| said.description.as_str());
            (status.id.as_str(), desc.unwrap_or_default())
        };
        let name = status.settings.as_ref().filter(|_| !is_default);
        Namespace {
            namespace: id.to_owned(),
            namespace_show_name: name.map_or(status.id.as_str(), |said| &said.name).to_owned(),
            namespace_desc: (!desc.is_empty()).then(|| desc.to_owned()),
            quota: 200,
            config_count: n_configurations,
            r#type: match api {
                _ if is_default => 0,
                Api::V1 | Api::V2 => 2,
                Api::V3 => 1,
            },
        }
    }
}

/// All namespaces that the sender may see, the default one first.
pub fn all(app: &HttpApp, params: &Params) -> Vec<Namespace> {
    let all = app.application().namespaces().list(&params.sender().scope);
    all.iter()
        .map(|(status, n_configurations)| Namespace::of(status, *n_configurations, params.api()))
        .collect()
}

/// Finds the namespace that is listed with this id.
pub fn find(app: &HttpApp, params: &Params, id: &str) -> Option<Namespace> {
    all(app, params)
        .into_iter()
        .find(|namespace| namespace.namespace == id)
}

/// The refusal of an unknown namespace.
fn unknown(id: &str) -> RecordError {
    RecordError::NoNamespace(id.into())
}

/// Creates a namespace. Returns the id if it is taken.
async fn create_unless_taken(
    app: &HttpApp,
    params: &Params,
    id: Option<&str>,
    name: &str,
    desc: &str,
) -> Result<Option<SmolStr>, HttpFailure> {
    reuse::check(app.application(), params.sender(), id)
        .await
        .map_err(|error| match error {
            ReuseError::Leftovers { .. } => HttpFailure::text(StatusCode::CONFLICT, error.to_string()),
            ReuseError::Store(_) => HttpFailure::text(StatusCode::SERVICE_UNAVAILABLE, error.to_string()),
        })?;
    match app.application().namespaces().create(id, name, desc) {
        Ok(_) => Ok(None),
        Err(NamespaceError::Exists(id)) => Ok(Some(id)),
        Err(NamespaceError::Random(error)) => Err(HttpFailure::caused(error)),
        Err(NamespaceError::Node(error)) => Err(error.into()),
    }
}

/// GET list.
fn list(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    Ok(Reply::value(params.api(), &all(app, params)))
}

/// GET: the namespace `namespaceId`.
///
/// # Errors
/// 400 when no id is given, 404 for an unknown one.
fn get(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let id = params.get("namespaceId").unwrap_or_default();
    if !params.has("namespaceId") {
        return Err(HttpFailure::missing(
            params.missing_text(),
            "namespaceId",
            "String",
        ));
    }
    match find(app, params, id) {
        Some(namespace) => Ok(Reply::value(params.api(), &namespace)),
        None => Err(unknown(id).into()),
    }
}

fn form_lacks(name: &str) -> HttpFailure {
    let text = format!("required parameter '{name}' is missing");
    HttpFailure::text(StatusCode::BAD_REQUEST, text).with(Code::MISSING)
}

/// Checks id, name and description. v3 has different error texts.
fn check(api: Api, id: &str, name: &str, desc: &str) -> Result<(), HttpFailure> {
    let (id_check, name_check) = (limits::check_namespace(id), limits::check_namespace_name(name));
    if api == Api::V3 {
        let refuse = |text: String| Err(HttpFailure::invalid(text).with(Code::NAMESPACE));
        if id_check.is_err() {
            return refuse(format!("namespaceId [{id}] mismatch the pattern"));
        }
        if name_check.is_err() {
            return refuse(format!("namespaceName [{name}] contains illegal char"));
        }
    }
    id_check?;
    name_check?;
    Ok(limits::check_namespace_desc(desc)?)
}

/// POST: creates the namespace `namespaceId`. If the id is blank, makes a new id.
///
/// # Errors
/// 400 for a missing or illegal parameter, and for an id that is taken.
async fn create(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    create_with(app, params, "namespaceId", true).await
}

/// Creates a namespace whose id is in the parameter `id_name`. With `is_required`, this parameter must exist.
///
/// # Errors
/// As [`create`].
pub(crate) async fn create_with(
    app: &HttpApp,
    params: &Params,
    id_name: &str,
    is_required: bool,
) -> Result<Reply, HttpFailure> {
    let api = params.api();
    let given = |name: &str| params.get(name).unwrap_or_default();
    let (id, name, desc) = (given(id_name), given("namespaceName"), given("namespaceDesc"));
    check(api, id, name, desc)?;
    if is_required && !params.has(id_name) {
        return Err(form_lacks(id_name));
    }
    if name.is_empty() {
        return Err(form_lacks("namespaceName"));
    }
    if let Some(id) = create_unless_taken(app, params, params.get(id_name), name, desc).await? {
        return Err(match api {
            Api::V1 | Api::V2 => {
                let text = format!("the namespaceId is existed, namespaceId: {id}");
                HttpFailure::invalid(text).with(Code::NAMESPACE)
            }
            Api::V3 => {
                let default = if id == DEFAULT_NAMESPACE {
                    "is default namespace id and "
                } else {
                    ""
                };
                let text = format!("namespaceId [{id}] {default}already exist.");
                HttpFailure::invalid(text).with(Code::NAMESPACE_EXISTS)
            }
        });
    }
    Ok(Reply::value(api, &true))
}

/// PUT: changes name and description. Succeeds also for an unknown namespace.
///
/// # Errors
/// 400 for a missing or illegal parameter.
fn update(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let given = |name: &str| params.get(name).unwrap_or_default();
    let (id, name, desc) = (
        given("namespaceId"),
        given("namespaceName"),
        given("namespaceDesc"),
    );
    check(params.api(), id, name, desc)?;
    if !params.has("namespaceId") {
        return Err(form_lacks("namespaceId"));
    }
    if name.is_empty() {
        return Err(form_lacks("namespaceName"));
    }
    app.application().namespaces().update(id, name, desc)?;
    Ok(Reply::value(params.api(), &true))
}

/// DELETE: removes name and description. Succeeds also for an unknown namespace.
///
/// # Errors
/// 400 when no namespace is named, it has secrets, or a fallback rule names it.
fn remove(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let missing_text = match params.api() {
        Api::V1 | Api::V2 => MissingText::Argument,
        Api::V3 => params.missing_text(),
    };
    let id = params
        .get("namespaceId")
        .ok_or_else(|| HttpFailure::missing(missing_text, "namespaceId", "String"))?;
    app.application().namespaces().remove(id)?;
    Ok(Reply::value(params.api(), &true))
}

#[cfg(test)]
mod tests {
    use rollcall_core::registry::NamespaceSettings;

    use super::*;

    #[test]
    fn a_namespace_shows_what_operators_said() {
        let said = NamespaceSettings {
            name: "dev one".into(),
            description: "".into(),
        };
        let status = |id: &str, settings| NamespaceStatus {
            id: id.into(),
            settings,
            n_services: 0,
        };
        let made = Namespace::of(&status("dev-1", Some(said.into())), 3, Api::V2);
        assert_eq!(
            (
                made.namespace_show_name.as_str(),
                made.namespace_desc,
                made.r#type,
                made.config_count
            ),
            ("dev one", None, 2, 3)
        );
        let default = Namespace::of(&status("public", None), 0, Api::V2);
        assert_eq!((default.namespace.as_str(), default.r#type), ("", 0));
        assert_eq!(default.namespace_desc.as_deref(), Some("Default Namespace"));
    }
}
