//! Import and export of configurations as zip files, and copies to another namespace.
//!
//! A zip file has each text as `group/dataId`. `.metadata.yml` has the attributes; older files have `.meta.yml` with the
//! applications only, or neither of the two.

pub mod zip_in;
mod zip_out;

use axum::body::Body;
use http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use http::{HeaderValue, Response};
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::configurations::{Attributes, Author, Condition, Release};
use rollcall_core::model::configuration_key::namespace_of;
use rollcall_core::model::service_key::DEFAULT_NAMESPACE;
use rollcall_core::{AboveLimit, ConfigurationKey, Limit};
use rollcall_node::NodeError;
use rollcall_node::rights::Denial;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use self::zip_in::{Item, Unknown};
use super::{author, names, namespace, search, text};
use crate::audit::Target;
use crate::configurations::Refusal;
use crate::configurations::draft::Draft;
use crate::http::api::Api;
use crate::http::app::HttpApp;
use crate::http::namespace as namespaces;
use crate::http::params::Params;
use crate::http::reply::Reply;
use crate::http::timestamp::timestamp;
use crate::status_codes::{Code, HttpFailure};

/// Codes of refused imports and copies.
const NO_NAMESPACE: Code = Code::new(100_001, "the namespace does not exist");
const METADATA: Code = Code::new(100_002, "the metadata in the file are wrong");
const EMPTY: Code = Code::new(100_005, "the file has no configuration");
const NOTHING: Code = Code::new(100_006, "no configuration is chosen");

/// What to do with a configuration that exists already.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Policy {
    /// Stop.
    Abort,
    /// Leave it as it is.
    Skip,
    /// Replace it.
    Overwrite,
}

impl Policy {
    fn read(params: &Params) -> Result<Self, HttpFailure> {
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
}

/// The answer to a request that cannot begin. In v1, only the code shows that it is an error.
fn refuse(api: Api, code: Code) -> Result<Reply, HttpFailure> {
    match api {
        Api::V1 => Ok(Reply::bare(&json!({
            "code": code.number, "message": code.message, "data": {"succCount": 0},
        }))),
        _ => Err(HttpFailure::invalid(code.message).with(code)),
    }
}

/// GET: a zip file with the configurations with these `ids`, or with all that the other parameters pick.
///
/// # Errors
/// 400 for a wrong parameter, 503 when the store cannot be read.
pub async fn export(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let is_old = params.api() == Api::V1 && !params.choice("exportV2", false)?;
    let place = app.may_export(params.sender().from).await;
    let (table, ids) = (app.exec().configurations().table(), params.get("ids"));
    let found = match ids {
        Some(ids) => {
            let keys = text::with_ids(app, params, ids)?.into_iter();
            let chosen = keys.filter_map(|key| Some((key.clone(), table.releases(&key).formal()?.clone())));
            chosen.collect()
        }
        None => {
            let wanted = ["dataId", names(params.api()).group, "appName"]
                .map(|name| params.get(name).map(str::to_owned));
            let scope = params.sender().scope.clone();
            let matches = move |key: &ConfigurationKey, release: &Release| {
                let own = [
                    key.data_id(),
                    key.group(),
                    release.attributes.app.as_deref().unwrap_or_default(),
                ];
                scope.shows(key)
                    && wanted
                        .iter()
                        .zip(own)
                        .all(|(wanted, own)| wanted.as_deref().is_none_or(|wanted| wanted == own))
            };
            search::find(app, namespace(params), matches).await
        }
    };
    super::check_store(app)?;
    let contents = app.exec().persistent_store().contents().await;
    let contents = contents.map_err(|reason| Refusal::from(StoreError::Unreadable(reason)))?;
    let body = zip_out::stream(contents, found, is_old, place);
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

/// POST: takes the configurations in the zip file `file`. All of them are checked before the first one is written.
///
/// # Errors
/// 400 for a file or a name that breaks a rule, 503 when the store does not take a text. Then some may be written, and the
/// same request may come again.
pub async fn import(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let (api, policy, author) = (params.api(), Policy::read(params)?, author(params));
    let to = match api {
        Api::V1 => params.get("namespace").unwrap_or_default(),
        _ => namespace(params),
    };
    if !exists(app, to) {
        return refuse(api, NO_NAMESPACE);
    }
    let Some(file) = params.file("file").cloned() else {
        return refuse(api, EMPTY);
    };
    let limit = app.exec().node().limits().max(Limit::Message);
    let (alone, all) = (app.exec().configurations().may_transfer().await, largest(app));
    // The reading goes on when its caller has gone, so the reading owns the place.
    let (read, _alone) = app.look(move |_| (zip_in::read(&file, limit, all), alone)).await;
    let (items, unknown) = match read {
        Ok((items, unknown)) if items.is_empty() && unknown.is_empty() => return refuse(api, EMPTY),
        Ok(read) => read,
        Err(zip_in::Fault::NoZip) => return refuse(api, EMPTY),
        Err(zip_in::Fault::Metadata) => return refuse(api, METADATA),
        Err(zip_in::Fault::AllTooLarge) => return Err(too_large(app).into()),
        Err(fault) => return Err(HttpFailure::invalid(fault.to_string())),
    };
    let done = write_all(app, params, author, to, items, policy).await?;
    Ok(done.reply(api, "import success", &unknown))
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

/// POST: copies the configurations in the body, a JSON array with their ids and new names, to a namespace.
///
/// # Errors
/// As [`import`].
pub async fn clone(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let (api, policy, author) = (params.api(), Policy::read(params)?, author(params));
    let to = params
        .get("targetNamespaceId")
        .unwrap_or_else(|| namespace(params));
    if params.body().is_empty() {
        return refuse(api, NOTHING);
    }
    let chosen: Vec<Copied> = serde_json::from_slice(params.body()).map_err(|error| {
        HttpFailure::invalid(format!("the body is no list of configurations to copy: {error}"))
    })?;
    if chosen.is_empty() {
        return refuse(api, NOTHING);
    }
    if !exists(app, to) {
        return refuse(api, NO_NAMESPACE);
    }
    app.exec().node().limits().check(Limit::Batch, chosen.len())?;
    let configurations = app.exec().configurations();
    let _alone = configurations.may_transfer().await;
    let (mut items, mut rest) = (Vec::new(), largest(app));
    for copied in chosen {
        let id = match &copied.id {
            Value::String(text) => text.parse().ok(),
            number => number.as_u64(),
        };
        let id = id.ok_or_else(|| HttpFailure::no_number(&copied.id.to_string()))?;
        let Some(key) = configurations.table().with_id(id) else {
            continue;
        };
        if !params.sender().scope.shows(&key) {
            return Err(NodeError::Denied(Denial::NoRight).into());
        }
        let Some(release) = configurations.table().releases(&key).formal().cloned() else {
            continue;
        };
        let text = configurations.text(release.version).await?;
        let schema = release.attributes.schema.as_deref().unwrap_or_default();
        rest = rest
            .checked_sub(text.len() + schema.len())
            .ok_or_else(|| too_large(app))?;
        items.push(Item {
            data_id: copied.data_id.unwrap_or_else(|| key.data_id().to_owned()),
            group: copied.group.unwrap_or_else(|| key.group().to_owned()),
            text: String::from_utf8_lossy(&text).into_owned(),
            attributes: Attributes {
                tags: None,
                ..release.attributes.clone()
            },
        });
    }
    if items.is_empty() {
        return refuse(api, EMPTY);
    }
    let done = write_all(app, params, author, to, items, policy).await?;
    Ok(done.reply(api, "Clone Completed Successfully", &[]))
}

/// POST: says that all configurations of a former server are here, or that there are none to bring. Until then, a node with
/// the setting `awaits_import` tells nobody that a configuration does not exist.
///
/// # Errors
/// 503 when the store does not take this.
pub async fn complete(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    app.exec().configurations().declare_complete().await?;
    Ok(Reply::done(params.api()))
}

/// Largest size of all texts of one request, in bytes.
fn largest(app: &HttpApp) -> usize {
    let node = app.exec().node();
    match node.memory.limit() {
        0 => node.limits().max(Limit::Transfer),
        memory => node.limits().max(Limit::Transfer).min(memory / 8),
    }
}

/// Counts a request with more than [`largest`], and returns its error.
fn too_large(app: &HttpApp) -> AboveLimit {
    AboveLimit {
        max: largest(app),
        ..app.exec().node().limits().refuse(Limit::Transfer)
    }
}

fn exists(app: &HttpApp, namespace: &str) -> bool {
    let id = namespace_of(namespace);
    id == DEFAULT_NAMESPACE || namespaces::exists(app, id)
}

/// What an import has done.
#[derive(Default)]
struct Done {
    n_written: usize,
    skipped: Vec<Value>,
    failed: Vec<Value>,
}

impl Done {
    fn reply(self, api: Api, message: &str, unknown: &[Unknown]) -> Reply {
        let mut data = Map::new();
        data.insert("succCount".into(), self.n_written.into());
        data.insert("skipCount".into(), self.skipped.len().into());
        let unknown: Vec<_> = unknown
            .iter()
            .map(|item| json!({"itemName": item.to_string()}))
            .collect();
        if !unknown.is_empty() {
            data.insert("unrecognizedCount".into(), unknown.len().into());
        }
        for (name, list) in [
            ("skipData", self.skipped),
            ("failData", self.failed),
            ("unrecognizedData", unknown),
        ] {
            if !list.is_empty() {
                data.insert(name.into(), list.into());
            }
        }
        match api {
            Api::V1 => Reply::bare(&json!({"code": 200, "message": message, "data": data})),
            _ => Reply::value(api, &data),
        }
    }
}

async fn write_all(
    app: &HttpApp,
    params: &Params,
    author: Author,
    namespace: &str,
    items: Vec<Item>,
    policy: Policy,
) -> Result<Done, HttpFailure> {
    let (exec, mut done) = (app.exec(), Done::default());
    let configurations = exec.configurations();
    let drafts = items.into_iter().map(|item| Draft {
        namespace: namespace.to_owned(),
        group: item.group,
        data_id: item.data_id,
        text: item.text,
        attributes: item.attributes,
        addresses: None,
        tag: None,
        condition: match policy {
            Policy::Overwrite => Condition::None,
            Policy::Abort | Policy::Skip => Condition::Absent,
        },
        author: author.clone(),
    });
    let drafts: Vec<Draft> = drafts.collect();
    let key = |draft: &Draft| ConfigurationKey::new(namespace, &draft.group, &draft.data_id);
    for draft in &drafts {
        params.sender().check(&key(draft))?;
        configurations.check(draft, exec).await?;
    }
    for draft in drafts {
        let name = json!({"dataId": draft.data_id, "group": draft.group});
        // After a conflict, nothing more is written.
        if !done.failed.is_empty() {
            done.skipped.push(name);
            continue;
        }
        exec.node().memory.check_growth()?;
        let target = vec![Target::Configuration(key(&draft))];
        let (published, changed) = Target::around(target, exec, configurations.publish(draft, exec)).await;
        params.note(changed);
        match published {
            Ok(()) => done.n_written += 1,
            Err(Refusal::Conflict) if policy == Policy::Skip => done.skipped.push(name),
            Err(Refusal::Conflict) => done.failed.push(name),
            Err(refusal) => return Err(refusal.into()),
        }
    }
    Ok(done)
}
