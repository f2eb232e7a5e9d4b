//! One configuration: read, publish and remove.

use axum::body::Body;
use http::header::{CACHE_CONTROL, CONTENT_TYPE, LAST_MODIFIED};
use http::{HeaderName, HeaderValue, Response};
use rollcall_app::audit::Target;
use rollcall_app::secrets::serving::{Query, ServedContent};
use rollcall_configs::draft::Draft;
use rollcall_configs::table::Reader;
use rollcall_consensus::parts::configurations::{Attributes, Audience, Condition, ReleaseKey};
use rollcall_wire::api_version::Api;
use rollcall_wire::document::Document;
use rollcall_wire::json;
use smol_str::SmolStr;

use super::{
    BETA_IPS, CAS_MD5, GRAY_NAME, GRAY_RULE, GRAY_TAG, REMOVAL_IPS, REMOVAL_MD5, Shown, as_read, author,
    check_store, encrypted_key, key, missing, named_namespace, names, namespace, reader, required, which,
    with_ids,
};
use crate::http::app::HttpApp;
use crate::http::configs::{gray, search, transfer};
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::{Code, HttpFailure};

handlers! {
    GET_V1: waits get_v1 -> Text,
        "Returns the text of a configuration. With `show=all` everything about it, with `search` a list, with `export` \
         or `exportV2` a zip file, with `beta` the gray release for some addresses",
        required "dataId group",
        optional "tenant namespaceId tag show search beta export exportV2 ids appName config_tags types pageNo pageSize";
    GET: waits get -> Data, "Returns the text of a configuration", required "dataId group", optional "namespaceId tag";
    GET_V3_CLIENT: waits get_v3_client -> Data, "Returns a configuration", required "dataId groupName",
        optional "namespaceId tag", unsupported [GRAY_NAME];
    DETAIL_V1: waits detail_v1 -> Json, "Returns the attributes of a configuration", required "dataId group",
        optional "tenant namespaceId";
    DETAIL: waits detail -> Data, "Returns a configuration with all attributes", required "dataId groupName",
        optional "namespaceId", unsupported [GRAY_NAME, GRAY_TAG];
    DETAIL_FOR_CONSOLES: waits detail_for_consoles -> Data, "Returns a configuration with all attributes",
        required "dataId groupName", optional "namespaceId", unsupported [GRAY_NAME, GRAY_TAG];
    POST_V1: waits post_v1 -> Json,
        "Publishes a configuration. With `import` takes a zip file, with `clone` copies configurations",
        required "dataId group content",
        optional "tenant namespaceId type appName config_tags desc use effect schema encryptedDataKey src_user tag \
                  beta betaIps casMd5 import clone namespace policy targetNamespaceId sourceNamespaceId",
        unsupported [GRAY_NAME, GRAY_RULE];
    PUBLISH: waits publish -> Data, "Publishes a configuration",
        required "dataId v2:group v3:groupName content",
        optional "namespaceId type appName configTags desc use effect schema encryptedDataKey srcUser tag beta betaIps \
                  casMd5",
        unsupported [GRAY_NAME, GRAY_RULE];
    DELETE_V1: waits delete_v1 -> Json,
        "Removes a configuration. With `delType=ids` removes several, with `beta` or `tag` a gray release",
        required "dataId group", optional "tenant namespaceId src_user tag beta delType ids", unsupported [GRAY_NAME, REMOVAL_IPS, REMOVAL_MD5];
    DELETE: waits delete -> Data, "Removes a configuration, or its gray release for a tag",
        required "dataId v2:group v3:groupName", optional "namespaceId srcUser tag beta", unsupported [GRAY_NAME, REMOVAL_IPS, REMOVAL_MD5];
    DELETE_BY_IDS: waits delete_by_ids -> Data, "Removes configurations by their ids", required "ids",
        optional "namespaceId srcUser tag beta", unsupported [REMOVAL_IPS, REMOVAL_MD5];
}

const MD5: HeaderName = HeaderName::from_static("content-md5");
const KIND: HeaderName = HeaderName::from_static("config-type");
const ENCRYPTED_KEY: HeaderName = HeaderName::from_static("encrypted-data-key");
const IS_BETA: HeaderName = HeaderName::from_static("isbeta");
const TAG: HeaderName = HeaderName::from_static("tag");
/// Room for the headers of a content, and for those that each response gets.
const N_HEADERS: usize = 12;
const TEXT_PLAIN: HeaderValue = HeaderValue::from_static("text/plain;charset=UTF-8");
const JSON: HeaderValue = HeaderValue::from_static("application/json;charset=UTF-8");

/// GET of v1: the text of a configuration. With `show=all` everything about it, with `search` a list, with `export` or
/// `exportV2` a zip file, with `beta=true` the gray release for some addresses.
///
/// # Errors
/// 400 for a wrong parameter, 404 when there is no such configuration, 503 while the node cannot know this.
async fn get_v1(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    if params.choice("exportV2", false)? || params.choice("export", false)? {
        return transfer::export(app, params).await;
    }
    match params.get("search") {
        Some("accurate" | "blur") => return search::v1(app, params).await,
        _ if params.selects("show", "all")? => return detail(app, params).await,
        _ => {}
    }
    match params.choice("beta", false)? {
        true => gray::get(app, params).await,
        false => get(app, params).await,
    }
}

/// GET: the text of a configuration, as its reader gets it.
///
/// # Errors
/// As [`get_v1`].
async fn get(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let found = find(app, &as_read(params), &reader(params)?).await?;
    let md5 = found.md5_text();
    let release = found.release.clone();
    let (mut response, content_type) = match params.api() {
        Api::V1 => (Response::new(Body::from(found.text)), TEXT_PLAIN),
        Api::V2 | Api::V3 => {
            let mut out = Document::from(b"{\"code\":0,\"message\":\"success\",\"data\":".to_vec());
            found.write_text(app.application(), &mut out);
            out.push(b'}');
            (out.into_response(None), JSON)
        }
    };
    let headers = response.headers_mut();
    headers.reserve(N_HEADERS);
    headers.insert(CONTENT_TYPE, content_type);
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-cache,no-store"));
    let mut set = |name, value: &str| {
        // Attributes are checked, so a value that does not fit into a header comes from a newer version.
        if let Ok(value) = HeaderValue::from_bytes(value.as_bytes()) {
            headers.insert(name, value);
        }
    };
    set(MD5, &md5);
    let modified = std::time::UNIX_EPOCH + std::time::Duration::from_millis(release.modified);
    set(LAST_MODIFIED, &httpdate::fmt_http_date(modified));
    set(KIND, &found.kind);
    if let Some(key) = encrypted_key(&release) {
        set(ENCRYPTED_KEY, key);
    }
    match &release.audience {
        None => {}
        Some(Audience::Addresses(_)) => set(IS_BETA, "true"),
        Some(Audience::Tag(tag)) => set(TAG, tag),
    }
    Ok(Reply::Whole(response))
}

async fn find(app: &HttpApp, params: &Params, reader: &Reader) -> Result<ServedContent, HttpFailure> {
    let key = key(params)?;
    let found = match app.configurations().reads.find_now(&key, reader) {
        None => app.configurations().reads.find(&key, reader).await?,
        found => found,
    };
    let sender = params.sender();
    let query = Query {
        key: &key,
        reader,
        identity: &sender.identity,
        from: sender.from,
    };
    Ok(query.serve(app.application(), found.ok_or_else(|| missing(params.api()))?)?)
}

/// GET of v3 for clients: the text with what clients need to know.
///
/// # Errors
/// As [`get_v1`], but a missing configuration has the status 200 and a code.
async fn get_v3_client(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let found = match find(app, params, &reader(params)?).await {
        Err(failure) if failure.code == Code::NOT_FOUND => {
            let Code { number, message } = Code::NOT_FOUND;
            let body = serde_json::json!({"code": number, "message": message, "data": null});
            return Ok(Reply::Failed(number, body.to_string().into_bytes().into()));
        }
        found => found?,
    };
    let md5 = found.md5_text();
    let release = &found.release;
    Ok(Reply::data(Api::V3, |out| {
        out.extend_from_slice(
            b"{\"resultCode\":200,\"errorCode\":0,\"message\":null,\"requestId\":null,\"content\":",
        );
        found.write_text(app.application(), out);
        super::texts(
            out,
            &[
                ("encryptedDataKey", encrypted_key(release)),
                ("contentType", Some(&found.kind)),
                ("md5", Some(&md5)),
            ],
        );
        json::member(out, "lastModified");
        json::unsigned(out, release.modified);
        let tag = match &release.audience {
            Some(Audience::Tag(tag)) => Some(tag.as_str()),
            Some(Audience::Addresses(_)) | None => None,
        };
        super::texts(out, &[("tag", tag)]);
        json::member(out, "beta");
        json::boolean(out, matches!(release.audience, Some(Audience::Addresses(_))));
        out.extend_from_slice(b",\"success\":true}");
    }))
}

/// GET: everything about a configuration.
///
/// # Errors
/// 404 when there is no such configuration. v1 and consoles get an empty answer instead.
async fn detail(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let (key, api) = (key(params)?, params.api());
    let found = app.configurations().reads.find(&key, &Reader::default()).await?;
    let Some(found) = found else {
        return match api {
            Api::V1 => Ok(Reply::Whole(Response::default())),
            _ => Err(
                HttpFailure::not_found("Config not exist, please publish Config first.")
                    .with(Code::NOT_FOUND),
            ),
        };
    };
    Ok(Reply::data(api, |out| {
        let shown = Shown {
            key: &key,
            release: &found.release,
            text: Some(found.text),
            has_md5: true,
        };
        shown.write_all(out, api);
        out.push(b'}');
    }))
}

/// GET of v1: everything but the names and the text.
///
/// # Errors
/// As [`get_v1`], but a missing configuration has no data.
async fn detail_v1(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let key = key(params)?;
    let found = app.configurations().reads.find(&key, &Reader::default()).await?;
    Ok(Reply::core_data(Api::V1, |out| match found {
        Some(found) => {
            let mut fields = Document::default();
            super::write_attributes(&mut fields, &found.release);
            super::texts(&mut fields, &[("type", found.release.attributes.kind.as_deref())]);
            out.push(b'{');
            out.extend_from_slice(fields.get(1..).unwrap_or_default()); // Without the first comma.
            out.push(b'}');
        }
        None => out.extend_from_slice(b"null"),
    }))
}

/// GET of consoles: as [`detail`], with no data when there is no such configuration.
///
/// # Errors
/// As [`detail`].
async fn detail_for_consoles(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    match detail(app, params).await {
        Err(failure) if failure.code == Code::NOT_FOUND => Ok(Reply::value(params.api(), &())),
        shown => shown,
    }
}

/// POST of v1: publishes a configuration. With `import=true` takes a zip file, with `clone=true` copies configurations.
///
/// # Errors
/// 400 for a wrong parameter, 500 when the text has changed meanwhile, 503 when the store does not take the text.
async fn post_v1(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    if params.choice("import", false)? {
        return transfer::import(app, params).await;
    }
    match params.choice("clone", false)? {
        true => transfer::clone(app, params).await,
        false => publish(app, params).await,
    }
}

/// POST: publishes a configuration.
///
/// # Errors
/// As [`post_v1`].
async fn publish(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let names = names(params.api());
    let said = |name| params.exact(name).map(SmolStr::new);
    let draft = Draft {
        namespace: namespace(params).to_owned(),
        data_id: required(params, "dataId")?.to_owned(),
        group: required(params, names.group)?.to_owned(),
        text: required(params, "content")?.to_owned(),
        attributes: Attributes {
            kind: said("type"),
            app: said("appName"),
            tags: said(names.tags),
            description: said("desc"),
            purpose: said("use"),
            effect: said("effect"),
            schema: said("schema"),
            encrypted_key: said("encryptedDataKey"),
        },
        addresses: header_or_parameter(params, BETA_IPS)?.map(SmolStr::new),
        tag: said("tag"),
        condition: header_or_parameter(params, CAS_MD5)?
            .map_or(Condition::None, |md5| Condition::Md5(md5.to_owned())),
        author: author(params),
    };
    params.sender().check(super::subject(params))?;
    if which(params)? == ReleaseKey::Beta && draft.addresses.is_none() {
        return Err(HttpFailure::invalid(format!(
            "Param 'beta' needs '{BETA_IPS}', or the content would go to everybody."
        )));
    }
    app.configurations().writes.publish(draft, app.exec()).await?;
    Ok(Reply::value(params.api(), &true))
}

/// A value that narrows a publication. Nacos reads only the header, but callers also send it as a parameter.
///
/// # Errors
/// 400 for two different values that are not blank, since either may be the one that is meant.
fn header_or_parameter<'a>(params: &'a Params, name: &'a str) -> Result<Option<&'a str>, HttpFailure> {
    let given = params.header(name)?.into_iter().chain(params.all(name));
    let mut given = given.map(str::trim_ascii).filter(|value| !value.is_empty());
    let first = given.next();
    match given.all(|other| Some(other) == first) {
        true => Ok(first),
        false => Err(HttpFailure::invalid(format!(
            "Param '{name}' is illegal, it is sent twice with different values."
        ))),
    }
}

/// DELETE of v1: removes a configuration. With `delType=ids` removes several, with `beta=true` or `tag` a gray release.
///
/// # Errors
/// 400 for a wrong parameter, 503 when the store does not take the change.
async fn delete_v1(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    if params.selects("delType", "ids")? {
        return delete_by_ids(app, params).await;
    }
    match which(params)? {
        ReleaseKey::Beta => gray::stop(app, params).await,
        which => remove(app, params, which).await,
    }
}

/// DELETE: removes a configuration, or its gray release for `tag`. Succeeds also when there is none.
///
/// # Errors
/// As [`delete_v1`].
async fn delete(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    remove(app, params, which(params)?).await
}

async fn remove(app: &HttpApp, params: &Params, which: ReleaseKey) -> Result<Reply, HttpFailure> {
    let key = key(&as_read(params))?;
    app.configurations()
        .writes
        .remove(&key, which, author(params), app.exec())
        .await?;
    Ok(Reply::value(params.api(), &true))
}

/// DELETE: removes the configurations with these `ids`, or their gray releases for `beta` or `tag`. Leaves out unknown ids, and
/// those outside a named namespace.
///
/// # Errors
/// 400 for an id that is no number, and as [`delete_v1`].
async fn delete_by_ids(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let (exec, author, ids) = (app.exec(), author(params), required(params, "ids")?);
    let (namespace, which) = (named_namespace(params), which(params)?);
    check_store(app)?;
    let keys = with_ids(app, params, ids, namespace)?;
    for key in keys {
        let removing = app
            .configurations()
            .writes
            .remove(&key, which.clone(), author.clone(), exec);
        let (removed, changed) = Target::around(
            vec![Target::Configuration(key.clone())],
            exec.node(),
            app.configurations().table(),
            removing,
        )
        .await;
        params.note(changed);
        removed?;
    }
    Ok(Reply::core(params.api(), &true))
}
