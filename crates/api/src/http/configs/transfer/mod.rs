//! Import and export of configurations as zip files, and copies to another namespace.

pub mod batch;

use axum::body::Body;
use http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use http::{HeaderValue, Response};
use rollcall_app::audit::Changed;
use rollcall_app::configs::transfer::clone::CloneItem;
use rollcall_app::configs::transfer::export::ExportForm;
use rollcall_app::configs::transfer::import::{Import, ImportFailure, ImportSummary};
use rollcall_core::model::configuration_key::namespace_of;
use rollcall_formats::zip_entries::ZipFault;
use rollcall_transfer::import::archive::Fault;
use rollcall_transfer::import::protocol::{Options, Policy};
use rollcall_wire::api_version::Api;
use rollcall_wire::timestamp::timestamp;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::search::{ALL, Wanted};
use super::{GRAY_NAME, GRAY_TAG, author, named_namespace, names, namespace, with_ids};
use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::{Code, HttpFailure};

handlers! {
    EXPORT: waits export -> Text, "Returns configurations as a zip file",
        optional "namespaceId ids dataId groupName group appName configTags config_tags type", unsupported [GRAY_NAME, GRAY_TAG];
    IMPORT: waits import -> Data, "Takes the configurations in the zip file `file`",
        optional "namespaceId policy srcUser";
    CLONE: waits clone -> Data, "Copies the configurations that the body lists. Needs `targetNamespaceId` or `namespaceId`",
        optional "namespaceId targetNamespaceId sourceNamespaceId policy srcUser";
    CLONE_FOR_CONSOLES: waits clone_for_consoles -> Data,
        "Copies the configurations that the body lists. Needs `targetNamespaceId`, which is empty for public, or `namespaceId`",
        optional "namespaceId targetNamespaceId sourceNamespaceId policy srcUser";
    COMPLETE: waits complete -> Done, "Says that all configurations of a former server are here, or that there are none";
}

/// Codes of refused imports and copies.
const NO_NAMESPACE: Code = Code::new(100_001, "the namespace does not exist");
const METADATA: Code = Code::new(100_002, "the metadata in the file are wrong");
const EMPTY: Code = Code::new(100_005, "the file has no configuration");
const NOTHING: Code = Code::new(100_006, "no configuration is chosen");

fn policy(params: &Params) -> Result<Policy, HttpFailure> {
    match params.get("policy") {
        None | Some("ABORT") => Ok(Policy::Abort),
        Some("SKIP") => Ok(Policy::Skip),
        Some("OVERWRITE") => Ok(Policy::Overwrite),
        Some(other) => {
            let text = format!("policy is ABORT, SKIP or OVERWRITE, not {other:?}");
            Err(HttpFailure::invalid(text))
        }
    }
}

/// The answer to a request that cannot begin. In v1, only the code shows that it is an error.
fn refuse(api: Api, code: Code) -> Result<Reply, HttpFailure> {
    refuse_with(api, code, code.message)
}

fn refuse_with(api: Api, code: Code, message: &str) -> Result<Reply, HttpFailure> {
    match api {
        Api::V1 => Ok(nothing_written(code, message)),
        _ => Err(HttpFailure::invalid(message).with(code)),
    }
}

/// A refusal with the status 200.
fn nothing_written(code: Code, message: &str) -> Reply {
    let body = json!({"code": code.number, "message": message, "data": {"succCount": 0}});
    Reply::Failed(code.number, body.to_string().into_bytes().into())
}

/// GET: a zip file with the configurations that the filters of an exact search pick, perhaps only among these `ids`.
///
/// # Errors
/// 400 for a wrong parameter, 503 when the store cannot be read.
pub(crate) async fn export(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let is_old = params.api() == Api::V1 && !params.choice("exportV2", false)?;
    let wanted = Wanted::read(app, params, None, false)?;
    let place = app
        .configurations()
        .transfers
        .may_export(params.sender().from)
        .await;
    let (table, ids) = (app.configurations().table(), params.get("ids"));
    let found = match ids {
        Some(ids) => {
            let keys = with_ids(app, params, ids, named_namespace(params))?.into_iter();
            let chosen = keys.filter_map(|key| Some((key.clone(), table.releases(&key).formal()?.clone())));
            chosen
                .filter(|(key, release)| wanted.matches(key, release))
                .collect()
        }
        None => wanted.find(app, namespace(params), ALL).await?.items,
    };
    let form = if is_old {
        ExportForm::Nacos1
    } else {
        ExportForm::Nacos2
    };
    let body = app.configurations().transfers.export(found, form, place).await?;
    let digits: String = timestamp(app.exec().now().wall)
        .chars()
        .filter(char::is_ascii_digit)
        .take(14)
        .collect();
    let name = format!("attachment;filename=nacos_config_export_{digits}.zip");
    let mut response = Response::new(Body::from_stream(body));
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/octet-stream"));
    if let Ok(name) = HeaderValue::from_str(&name) {
        headers.insert(CONTENT_DISPOSITION, name);
    }
    Ok(Reply::Whole(response))
}

/// POST: takes the configurations in the zip file `file`. An entry that breaks a rule is named among the unrecognized ones,
/// and keeps no other one out.
///
/// # Errors
/// 400 for a file that cannot be read, and for one whose configurations all break a rule. 503 when the store does not take
/// a text. Then some may be written, and the same request may come again.
pub(crate) async fn import(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let (api, note) = (params.api(), |changed: Vec<Changed>| params.note(changed));
    let import = importer(app, params, &note)?;
    let to = match api {
        Api::V1 => params.get("namespace").unwrap_or_default(),
        _ => namespace(params),
    };
    let done = import
        .publish_zip(params.file("file").cloned(), to, app.application().scans())
        .await;
    reply(api, done, "import success")
}

/// A configuration to copy. Each version of the API has its own names.
#[derive(Deserialize)]
struct Copied {
    #[serde(alias = "configId", alias = "cfgId")]
    id: Value,
    #[serde(default, alias = "targetDataId")]
    #[serde(rename = "dataId")]
    data_id: Option<String>,
    #[serde(default, alias = "targetGroupName")]
    group: Option<String>,
}

impl Copied {
    fn into_item(self) -> Result<CloneItem, ImportFailure> {
        let id = match &self.id {
            Value::String(text) => text.parse().ok(),
            number => number.as_u64(),
        };
        Ok(CloneItem {
            id: id.ok_or_else(|| ImportFailure::NoId(self.id.to_string()))?,
            data_id: self.data_id,
            group: self.group,
        })
    }
}

/// The namespace for the copies, if the request names one. An empty `tenant` or `namespaceId` names the default one.
pub(crate) fn clone_target(params: &Params) -> Option<&str> {
    let has_namespace = params.has(names(params.api()).namespace) || params.has("namespaceId");
    params
        .get("targetNamespaceId")
        .or_else(|| has_namespace.then(|| namespace(params)))
}

/// The same for consoles, which send an empty `targetNamespaceId` for the default namespace.
pub(crate) fn console_clone_target(params: &Params) -> Option<&str> {
    params
        .exact("targetNamespaceId")
        .map(str::trim)
        .or_else(|| clone_target(params))
}

/// POST: copies the configurations in the body, a JSON array with their ids and new names, to a namespace. All of them are
/// checked before the first one is written.
///
/// # Errors
/// 400 without a target, and for a name that breaks a rule; 503 as for [`import`].
pub(crate) async fn clone(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    clone_to(app, params, clone_target(params)).await
}

/// POST of consoles: as [`clone`].
async fn clone_for_consoles(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    clone_to(app, params, console_clone_target(params)).await
}

async fn clone_to(app: &HttpApp, params: &Params, target: Option<&str>) -> Result<Reply, HttpFailure> {
    let (api, note) = (params.api(), |changed: Vec<Changed>| params.note(changed));
    let import = importer(app, params, &note)?;
    let source = params.get("sourceNamespaceId").map(namespace_of);
    if params.body().is_empty() {
        return refuse(api, NOTHING);
    }
    let target =
        target.ok_or_else(|| HttpFailure::missing(params.missing_text(), "targetNamespaceId", "String"))?;
    let chosen: Vec<Copied> = serde_json::from_slice(params.body()).map_err(|error| {
        HttpFailure::invalid(format!("the body is no list of configurations to copy: {error}"))
    })?;
    if chosen.is_empty() {
        return Ok(nothing_written(NOTHING, NOTHING.message));
    }
    let mut chosen: Vec<_> = chosen.into_iter().map(Copied::into_item).collect();
    if let Some(source) = source {
        let table = app.configurations().table();
        let is_elsewhere = |item: &CloneItem| {
            table
                .with_id(item.id)
                .is_some_and(|key| key.namespace() != source)
        };
        chosen.retain(|item| !item.as_ref().is_ok_and(is_elsewhere));
    }
    match import.publish_clones(target, chosen).await {
        Err(ImportFailure::Empty) => Ok(nothing_written(EMPTY, EMPTY.message)),
        done => reply(api, done, "Clone Completed Successfully"),
    }
}

/// POST: says that all configurations of a former server are here, or that there are none to bring. Until then, a node with
/// the setting `awaits_import` tells nobody that a configuration does not exist.
///
/// # Errors
/// 503 when the store does not take this.
async fn complete(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    app.configurations().copies.declare_complete().await?;
    Ok(Reply::done(params.api()))
}

/// The reply to an import or a clone. `success` is its message in v1.
fn reply(api: Api, done: Result<ImportSummary, ImportFailure>, success: &str) -> Result<Reply, HttpFailure> {
    let done = match done {
        Ok(done) => done,
        Err(ImportFailure::NoNamespace) => return refuse(api, NO_NAMESPACE),
        Err(ImportFailure::Empty) => return refuse(api, EMPTY),
        Err(ImportFailure::Archive(fault @ Fault::Zip(ZipFault::NoZip))) => {
            return refuse_with(api, EMPTY, &fault.to_string());
        }
        Err(ImportFailure::Archive(fault @ (Fault::Metadata | Fault::WrongMetadata(..)))) => {
            return refuse_with(api, METADATA, &fault.to_string());
        }
        Err(error) => return Err(error.into()),
    };
    let mut data = Map::new();
    data.insert("succCount".into(), done.n_written.into());
    data.insert("skipCount".into(), done.skipped.len().into());
    let name = |(group, data_id): &(String, String)| json!({"dataId": data_id, "group": group});
    let unknown: Vec<_> = done
        .refused
        .iter()
        .map(|item| json!({"itemName": item}))
        .collect();
    if !unknown.is_empty() {
        data.insert("unrecognizedCount".into(), unknown.len().into());
    }
    for (field, list) in [
        ("skipData", done.skipped.iter().map(name).collect()),
        ("failData", done.failed.iter().map(name).collect()),
        ("unrecognizedData", unknown),
    ] {
        if !list.is_empty() {
            data.insert(field.into(), list.into());
        }
    }
    Ok(match api {
        Api::V1 => Reply::bare(&json!({"code": 200, "message": success, "data": data})),
        _ => Reply::value(api, &data),
    })
}

/// An import by the sender of a request.
fn importer<'a>(
    app: &'a HttpApp,
    params: &'a Params,
    note: &'a (dyn Fn(Vec<Changed>) + Sync),
) -> Result<Import<'a>, HttpFailure> {
    Ok(Import {
        exec: app.exec(),
        configurations: app.configurations(),
        sender: params.sender(),
        author: author(params),
        options: Options {
            policy: policy(params)?,
            ..Options::default()
        },
        note,
    })
}
