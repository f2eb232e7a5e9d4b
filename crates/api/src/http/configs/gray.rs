//! Gray releases: for some addresses ("beta"), and for tags.

use rollcall_consensus::parts::configurations::{Audience, ReleaseKey};
use rollcall_core::model::configuration_key::namespace_of;
use rollcall_wire::api_version::Api;
use rollcall_wire::json;
use serde_json::json;

use super::{GRAY_NAME, GRAY_TAG, REMOVAL_IPS, REMOVAL_MD5, Shown, as_read, author, key, namespace, texts};
use crate::http::app::HttpApp;
use crate::http::handler::handlers;
use crate::http::reply::Reply;
use crate::http::request::params::Params;
use crate::status_codes::{Code, HttpFailure, UnsupportedParameter};

/// Responses of Nacos call the gray release for some addresses `beta`.
const ANOTHER_NAME: UnsupportedParameter = GRAY_NAME.unless(|name| name == "beta");

handlers! {
    GET: waits get -> Data, "Returns the gray release for some addresses", required "dataId groupName",
        optional "namespaceId", unsupported [ANOTHER_NAME, GRAY_TAG];
    GET_FOR_CONSOLES: waits get_for_consoles -> Data, "Returns the gray release for some addresses",
        required "dataId groupName", optional "namespaceId", unsupported [ANOTHER_NAME, GRAY_TAG];
    STOP: waits stop -> Data, "Ends the gray release for some addresses", required "dataId groupName",
        optional "namespaceId srcUser", unsupported [ANOTHER_NAME, GRAY_TAG, REMOVAL_IPS, REMOVAL_MD5];
    LIST: waits list -> Data, "Lists the gray releases of a namespace", optional "namespaceId";
    PROMOTE: waits promote -> Done, "Makes the gray release for some addresses, or for a tag, the formal release",
        required "dataId groupName", optional "namespaceId srcUser tag beta";
}

/// GET: the gray release.
///
/// # Errors
/// 404 when there is none. v1 and consoles get no data instead.
pub(crate) async fn get(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let (key, api) = (key(&as_read(params))?, params.api());
    let configurations = app.configurations();
    let release = configurations
        .table()
        .releases(&key)
        .get(&ReleaseKey::Beta)
        .cloned();
    let Some(release) = release else {
        return match api {
            Api::V3 => Err(HttpFailure::not_found("Config is not in beta.").with(Code::NOT_FOUND)),
            _ => Ok(Reply::bare(
                &json!({"code": 200, "message": "query beta ok", "data": null}),
            )),
        };
    };
    let Some(Audience::Addresses(addresses)) = &release.audience else {
        return Err(HttpFailure::caused("this gray release has no addresses"));
    };
    let shown = Shown {
        key: &key,
        release: &release,
        text: Some(configurations.texts.text(release.version).await?),
        has_md5: true,
    };
    if api == Api::V3 {
        let addresses = serde_json::Value::from(addresses.as_str());
        let rule = format!(
            "{{\"type\":\"beta\",\"version\":\"1.0.0\",\"expr\":{addresses},\"priority\":{}}}",
            i32::MAX
        );
        return Ok(Reply::data(api, |out| {
            shown.write_all(out, api);
            texts(out, &[("grayName", Some("beta")), ("grayRule", Some(&rule))]);
            out.push(b'}');
        }));
    }
    let mut out = rollcall_wire::document::Document::from(
        b"{\"code\":200,\"message\":\"query beta ok\",\"data\":".to_vec(),
    );
    shown.write(&mut out, api);
    json::member(&mut out, "betaIps");
    json::string(&mut out, addresses);
    out.extend_from_slice(b"}}");
    Ok(Reply::json(out))
}

/// GET of consoles: as [`get`], with no data when there is no gray release.
///
/// # Errors
/// As [`get`].
async fn get_for_consoles(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    match get(app, params).await {
        Err(failure) if failure.code == Code::NOT_FOUND => Ok(Reply::value(params.api(), &())),
        shown => shown,
    }
}

/// DELETE: ends the gray release. The readers get the formal release again. Succeeds also when there is none.
///
/// # Errors
/// 503 when the store does not take the change.
pub(crate) async fn stop(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let (exec, key) = (app.exec(), key(&as_read(params))?);
    app.configurations()
        .writes
        .remove(&key, ReleaseKey::Beta, author(params), exec)
        .await?;
    Ok(match params.api() {
        Api::V3 => Reply::value(Api::V3, &true),
        Api::V1 | Api::V2 => Reply::bare(&json!({"code": 200, "message": "stop beta ok", "data": true})),
    })
}

/// POST: makes a gray release the formal release, and ends it. `tag` names the one for a tag.
///
/// # Errors
/// 404 when there is no such gray release, 503 when the store does not take the change.
async fn promote(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let (exec, key) = (app.exec(), key(params)?);
    let which = match super::which(params)? {
        ReleaseKey::Formal => ReleaseKey::Beta,
        which => which,
    };
    let is_promoted = app
        .configurations()
        .writes
        .promote(&key, which, author(params), exec)
        .await?;
    match is_promoted {
        true => Ok(Reply::done(params.api())),
        false => {
            let text = format!(
                "{key} has no such gray release in namespace {:?}",
                namespace(params)
            );
            Err(HttpFailure::not_found(text).with(Code::NOT_FOUND))
        }
    }
}

/// GET: all gray releases of a namespace with their readers, without their texts.
///
/// # Errors
/// 503 when this node has no store.
async fn list(app: &HttpApp, params: &Params) -> Result<Reply, HttpFailure> {
    let table = app.configurations().table().clone();
    let namespace = namespace_of(namespace(params)).to_owned();
    let mut found = app
        .application()
        .scans()
        .run(move |_| table.gray(&namespace))
        .await;
    super::check_store(app)?;
    found.retain(|(key, _)| params.sender().scope.shows(key));
    Ok(Reply::data(params.api(), |out| {
        out.keeps(size_of_val(&found[..]));
        out.list(found, |out, (key, release)| {
            let readers = match &release.audience {
                Some(Audience::Addresses(addresses)) => ("betaIps", Some(addresses.as_str())),
                Some(Audience::Tag(tag)) => ("tag", Some(tag.as_str())),
                None => ("tag", None),
            };
            out.extend_from_slice(b"{\"dataId\":");
            json::string(out, key.data_id());
            texts(
                out,
                &[
                    ("groupName", Some(key.group())),
                    ("md5", Some(&release.md5_text())),
                    readers,
                ],
            );
            out.push(b'}');
        });
    }))
}
