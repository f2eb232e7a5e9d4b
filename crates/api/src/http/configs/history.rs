//! Former texts of configurations.

use http::StatusCode;
use rollcall_app::configs::Configurations;
use rollcall_consensus::parts::configurations::{Audience, ChangeKind, Entry, Release, ReleaseKey};
use rollcall_core::{ConfigurationKey, Millis};
use rollcall_wire::api_version::Api;
use rollcall_wire::document::Document;
use rollcall_wire::json;
use rollcall_wire::timestamp::timestamp;
use serde_json::{Value, json};

use super::{GRAY_NAME, GRAY_TAG, as_read, author, encrypted_key, key, names, namespace, required, tenant};
use crate::http::app::HttpApp;
use crate::http::configs::search::{find, page, write_page};
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::paging;
use crate::http::request::params::Params;
use crate::status_codes::{Code, HttpFailure};

handlers! {
    GET_V1: waits get_v1 -> Json,
        "Returns an entry of the history of a configuration, or with `search=accurate` a list of them",
        required "dataId group nid", optional "tenant namespaceId search appName pageNo pageSize";
    ENTRY: waits entry -> Data, "Returns an entry of the history of a configuration with its text",
        required "dataId v2:group v3:groupName nid", optional "namespaceId";
    BOTH_TEXTS: waits both_texts -> Data,
        "Returns an entry of the history of a configuration with the texts before and after the change",
        required "dataId group nid", optional "namespaceId";
    LIST: waits list -> Data, "Lists the history of a configuration, in pages", required "dataId v2:group v3:groupName",
        optional "namespaceId appName pageNo pageSize", unsupported [GRAY_NAME, GRAY_TAG];
    PREVIOUS: waits previous -> Data, "Returns the last entry of the history of a configuration",
        required "dataId v1:group v2:group v3:groupName id", optional "v1:tenant namespaceId";
    CONFIGURATIONS: waits configurations -> Data, "Lists the configurations of a namespace",
        required "v1:tenant v2:namespaceId v3:namespaceId";
    UNDO: waits undo -> Done, "Takes back the last change of a configuration", required "dataId groupName",
        optional "namespaceId srcUser";
}

/// Number of entries on a page, unless the request says otherwise.
const PAGE: usize = 100;

/// GET of v1: a page of the history with `search=accurate`, else one entry.
///
/// # Errors
/// 400 for a wrong parameter, 403 for an entry of another configuration.
async fn get_v1(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    match params.get("search") {
        Some("accurate") => list(app, params).await,
        _ => entry(app, params).await,
    }
}

/// GET: a page of the history of a configuration, the newest entry first, without the texts. `appName` filters it.
///
/// # Errors
/// 400 for a wrong parameter.
async fn list(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let (key, api) = (key(&as_read(params))?, params.api());
    let ((no, size), wanted_app) = (page(params, PAGE)?, params.get("appName"));
    let configurations = app.configurations();
    let mut numbers = configurations.history.numbers(&key).await?;
    if let Some(wanted) = wanted_app {
        let mut entries = configurations.history.entries(numbers).await?;
        entries.retain(|(_, entry)| entry.release.attributes.app.as_deref() == Some(wanted));
        numbers = entries.into_iter().map(|(number, _)| number).collect();
    }
    let numbers_here = paging::slice(&numbers, no, size).to_vec();
    let entries = configurations.history.entries(numbers_here).await?;
    Ok(Reply::data(api, |out| {
        write_page(out, numbers.len(), no, size, &entries, |out, (number, entry)| {
            write(out, api, *number, entry, None);
        });
    }))
}

/// GET: one entry with its text: that of the new configuration for a creation, otherwise the one before the change.
///
/// # Errors
/// 400 for a wrong parameter, 403 for an entry of another configuration.
async fn entry(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let key = key(&as_read(params))?;
    reply_with(app, params, &key, number(params, "nid")?).await
}

/// GET: the entry about the last change of the configuration with this `id`.
///
/// # Errors
/// As [`entry`].
async fn previous(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let key = key(&as_read(params))?;
    let configurations = app.configurations();
    let Some(known) = configurations.table().with_id(number(params, "id")?) else {
        return none(params.api());
    };
    if known != key {
        return Err(of_another());
    }
    match configurations.history.numbers(&key).await?.first() {
        Some(newest) => reply_with(app, params, &key, *newest).await,
        None => none(params.api()),
    }
}

/// GET of v2: one entry with the text before and the text after the change.
///
/// # Errors
/// As [`entry`].
async fn both_texts(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let (key, nid) = (key(&as_read(params))?, number(params, "nid")?);
    let configurations = app.configurations();
    let Some((_, entry)) = configurations.history.entries(vec![nid]).await?.pop() else {
        return none(params.api());
    };
    check_key(&entry, &key)?;
    let (before, after) = match entry.what {
        ChangeKind::Created => (None, Some(entry.release.clone())),
        ChangeKind::Changed => (
            Some(entry.release.clone()),
            after(configurations, &key, &entry, nid).await?,
        ),
        ChangeKind::Removed => (Some(entry.release.clone()), None),
    };
    let side = |release: &Option<Release>, missing: Value| match release {
        Some(release) => {
            let encrypted = release.attributes.encrypted_key.as_deref().unwrap_or_default();
            [release.md5_text().into(), encrypted.into(), extra(release).into()]
        }
        None => [missing.clone(), missing.clone(), missing],
    };
    let [old_md5, old_key, old_extra] = side(&before, "".into());
    let [new_md5, new_key, new_extra] = side(&after, Value::Null);
    let (publish_type, gray) = release_kind(&entry.release);
    let fields = json!({
        "id": nid, "lastId": -1, "dataId": key.data_id(), "group": key.group(), "tenant": tenant(&key),
        "opType": letter(entry.what), "publishType": publish_type, "grayName": gray,
        "appName": entry.release.attributes.app.as_deref().unwrap_or_default(),
        "srcIp": entry.by.ip, "srcUser": entry.by.user,
        "originalMd5": old_md5, "originalEncryptedDataKey": old_key,
        "originalExtInfo": old_extra,
        "updatedMd5": new_md5, "updatedEncryptedDataKey": new_key,
        "updateExtInfo": new_extra,
        "createdTime": timestamp(Millis(entry.time)), "lastModifiedTime": timestamp(Millis(entry.time)),
    });
    let mut data = Document::from(fields.to_string().into_bytes());
    data.pop(); // Opens the object again for the texts, which are written while they are sent.
    for (name, release, missing) in [
        ("originalContent", before, "\"\""),
        ("updatedContent", after, "null"),
    ] {
        json::member(&mut data, name);
        match release {
            Some(release) => data.string(configurations.texts.text(release.version).await?),
            None => data.extend_from_slice(missing.as_bytes()),
        }
    }
    data.push(b'}');
    Ok(Reply::data(params.api(), |out| out.append(data)))
}

/// The release after a change: what the next entry about the same release shows, or the present one.
async fn after(
    configurations: &Configurations,
    key: &ConfigurationKey,
    entry: &Entry,
    nid: u64,
) -> Result<Option<Release>, HttpFailure> {
    let newer: Vec<u64> = configurations
        .history
        .numbers(key)
        .await?
        .into_iter()
        .take_while(|number| *number > nid)
        .collect();
    for number in newer.into_iter().rev() {
        let next = configurations.history.entries(vec![number]).await?.pop();
        if let Some((_, next)) = next.filter(|(_, next)| next.which == entry.which) {
            return Ok(Some(next.release));
        }
    }
    let now = configurations.table().releases(key).get(&entry.which).cloned();
    Ok(now.map(|now| (*now).clone()))
}

/// GET: the configurations of a namespace, without their texts.
///
/// # Errors
/// 400 when no namespace is named.
async fn configurations(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let api = params.api();
    let name = names(api).namespace;
    if !params.has(name) {
        return Err(match api {
            Api::V1 => HttpFailure::not_present(name),
            _ => HttpFailure::missing(as_read(params).missing_text(), name, "String"),
        });
    }
    let scope = params.sender().scope.clone();
    let found = find(app, namespace(params), move |key, _| scope.shows(key)).await;
    Ok(Reply::data(api, |out| {
        out.keeps(size_of_val(&found[..]));
        out.list(found, move |out, (key, release)| {
            let shown = super::Shown {
                key: &key,
                release: &release,
                text: None,
                has_md5: false,
            };
            shown.write(out, api);
            if api != Api::V3 {
                json::member(out, "lastModified");
                json::unsigned(out, release.modified);
            }
            out.push(b'}');
        });
    }))
}

/// POST: undoes the last change of a configuration.
///
/// # Errors
/// 404 when there is no history, 500 when somebody else has changed the text meanwhile.
async fn undo(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let key = key(params)?;
    let undone = app.configurations().writes.undo(&key, author(params), app.exec());
    if undone.await?.is_none() {
        let text = format!("{key} has no history of its last change, so nothing can be undone");
        return Err(HttpFailure::not_found(text).with(Code::NOT_FOUND));
    }
    Ok(Reply::done(params.api()))
}

async fn reply_with(
    app: &HttpApp,
    params: &Params,
    key: &ConfigurationKey,
    number: u64,
) -> Result<Reply, HttpFailure> {
    let configurations = app.configurations();
    let Some((_, entry)) = configurations.history.entries(vec![number]).await?.pop() else {
        return none(params.api());
    };
    check_key(&entry, key)?;
    let text = configurations.texts.text(entry.release.version).await?;
    Ok(Reply::data(params.api(), |out| {
        write(out, params.api(), number, &entry, Some(text));
    }))
}

fn number(params: &Params, name: &str) -> Result<u64, HttpFailure> {
    let text = required(&as_read(params), name)?.trim().to_owned();
    text.parse().map_err(|_| HttpFailure::no_number(&text))
}

/// The answer for an entry that does not exist.
fn none(api: Api) -> Result<Reply, HttpFailure> {
    match api {
        Api::V1 => Ok(Reply::Whole(http::Response::default())),
        Api::V2 => Ok(Reply::value(api, &())),
        Api::V3 => Err(HttpFailure::invalid("there is no such entry in the history")),
    }
}

fn check_key(entry: &Entry, key: &ConfigurationKey) -> Result<(), HttpFailure> {
    match entry.key == rollcall_configs::draft::store_key(key) {
        true => Ok(()),
        false => Err(of_another()),
    }
}

fn of_another() -> HttpFailure {
    let text = "Please check dataId, group or namespaceId.";
    HttpFailure::text(StatusCode::FORBIDDEN, text).with(Code::DENIED)
}

/// The letter of a change in answers. Lists and entries have blanks behind it.
fn letter(what: ChangeKind) -> &'static str {
    match what {
        ChangeKind::Created => "I",
        ChangeKind::Changed => "U",
        ChangeKind::Removed => "D",
    }
}

/// The kind of a release, and its name if it is a gray one.
fn release_kind(release: &Release) -> (&'static str, String) {
    match ReleaseKey::of(release.audience.as_ref()) {
        ReleaseKey::Formal => ("formal", String::new()),
        ReleaseKey::Beta => ("gray", "beta".into()),
        ReleaseKey::Tag(tag) => ("gray", format!("tag_{tag}")),
    }
}

/// Further attributes, as a JSON text.
fn extra(release: &Release) -> String {
    let (kind, name) = release_kind(release);
    if kind == "gray" {
        let (kind, readers, priority) = match &release.audience {
            Some(Audience::Tag(tag)) => ("tag", tag.as_str(), i32::MAX - 1),
            Some(Audience::Addresses(addresses)) => ("beta", addresses.as_str(), i32::MAX),
            None => ("", "", 0),
        };
        let rule = super::object(&[
            ("type", kind),
            ("expr", readers),
            ("version", "1.0.0"),
            ("priority", &priority.to_string()),
        ]);
        return super::object(&[("gray_name", &name), ("gray_rule", &rule)]);
    }
    let attributes = &release.attributes;
    let mut fields = Vec::new();
    for (name, value) in [
        ("type", &attributes.kind),
        ("c_desc", &attributes.description),
        ("c_use", &attributes.purpose),
        ("effect", &attributes.effect),
        ("config_tags", &attributes.tags),
    ] {
        if let Some(value) = value.as_ref().filter(|value| !value.is_empty()) {
            fields.push((name, value.as_str()));
        }
    }
    super::object(&fields)
}

/// Writes an entry, with its text if that is given.
fn write(out: &mut Document, api: Api, number: u64, entry: &Entry, text: Option<bytes::Bytes>) {
    out.extend_from_slice(b"{\"id\":");
    json::string(out, &number.to_string());
    match api {
        Api::V1 | Api::V2 => write_old(out, entry, text),
        Api::V3 => write_v3(out, entry, text),
    }
    out.push(b'}');
}

/// Writes the fields of v1 and v2.
fn write_old(out: &mut Document, entry: &Entry, text: Option<bytes::Bytes>) {
    let release = &entry.release;
    let key = ConfigurationKey::new(&entry.key.namespace, &entry.key.group, &entry.key.data_id);
    let md5 = text.is_some().then(|| release.md5_text());
    let encrypted = text.is_some().then(|| encrypted_key(release)).flatten();
    out.extend_from_slice(b",\"lastId\":-1");
    super::texts(
        out,
        &[
            ("dataId", Some(key.data_id())),
            ("group", Some(key.group())),
            ("tenant", Some(tenant(&key))),
            (
                "appName",
                Some(release.attributes.app.as_deref().unwrap_or_default()),
            ),
            ("md5", md5.as_deref()),
        ],
    );
    json::member(out, "content");
    match text {
        Some(text) => out.string(text),
        None => out.extend_from_slice(b"null"),
    }
    let (kind, gray) = release_kind(release);
    let time = timestamp(Millis(entry.time));
    super::texts(
        out,
        &[
            ("srcIp", Some(&entry.by.ip)),
            ("srcUser", entry.by.user.as_deref()),
            ("opType", Some(&format!("{:<10}", letter(entry.what)))),
            ("publishType", Some(kind)),
            ("grayName", Some(&gray)),
            ("extInfo", Some(&extra(release))),
            ("createdTime", Some(&time)),
            ("lastModifiedTime", Some(&time)),
            ("encryptedDataKey", encrypted),
        ],
    );
}

/// Writes the fields of v3.
fn write_v3(out: &mut Document, entry: &Entry, text: Option<bytes::Bytes>) {
    let release = &entry.release;
    let md5 = text.is_some().then(|| release.md5_text());
    super::texts(
        out,
        &[
            ("namespaceId", Some(&entry.key.namespace)),
            ("groupName", Some(&entry.key.group)),
            ("dataId", Some(&entry.key.data_id)),
            ("md5", md5.as_deref()),
            ("type", None),
            (
                "appName",
                Some(release.attributes.app.as_deref().unwrap_or_default()),
            ),
        ],
    );
    for name in ["createTime", "modifyTime"] {
        json::member(out, name);
        json::unsigned(out, entry.time);
    }
    let (kind, gray) = release_kind(release);
    super::texts(
        out,
        &[
            ("srcIp", Some(&entry.by.ip)),
            ("srcUser", entry.by.user.as_deref()),
            ("opType", Some(&format!("{:<10}", letter(entry.what)))),
            ("publishType", Some(kind)),
        ],
    );
    if let Some(text) = text {
        json::member(out, "content");
        out.string(text);
        super::texts(
            out,
            &[
                ("encryptedDataKey", encrypted_key(release)),
                ("grayName", Some(&gray)),
                ("extInfo", Some(&extra(release))),
            ],
        );
    }
}
