//! Replies of handlers, and their conversion to HTTP responses.

mod error_page;

use axum::body::Body;
use bytes::Bytes;
use http::header::{ALLOW, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_TYPE, PRAGMA, RETRY_AFTER, VARY};
use http::{HeaderValue, Response, StatusCode};
use rollcall_core::{Metrics, Millis};
use rollcall_platform::metrics::text::{self, Form};
use rollcall_wire::api_version::Api;
use rollcall_wire::document::Document;
use rollcall_wire::json;
use serde::Serialize;
use serde_json::{Value, json};

use crate::list_compression::ListCompression;
use crate::status_codes::{Code, HttpFailure, HttpForm, text_in_v3};

const RESULT: &[u8] = b"{\"code\":0,\"message\":\"success\",\"data\":";
const RESULT_OF_V1: &[u8] = b"{\"code\":200,\"message\":null,\"data\":";

/// Answer of a successful handler.
#[derive(Debug)]
pub enum Reply {
    /// A text.
    Text(&'static str),
    /// A text that the handler has made.
    Owned(String),
    /// A JSON document.
    Json(Document),
    /// A JSON document that has this error code, with the status 200.
    Failed(u32, Document),
    /// A page for people.
    Page(&'static str),
    /// The health of the process: JSON with a special content type.
    Actuator(&'static str),
    /// Metrics.
    Metrics(Metrics),
    /// Lines of JSON that the handler makes while the caller reads.
    Lines(Body),
    /// A response that the handler has made whole, because its headers say something.
    Whole(Response<Body>),
}

/// Marks a [`Reply::Whole`] whose status of an error is how its protocol goes on. No count has it as a failure of the caller.
#[derive(Clone, Copy)]
pub(crate) struct Routine;

impl Reply {
    /// The usual reply to a write.
    pub fn done(api: Api) -> Self {
        match api {
            Api::V1 => Reply::Text("ok"),
            Api::V2 | Api::V3 => Reply::value(api, "ok"),
        }
    }

    /// A JSON document.
    pub fn json(document: impl Into<Document>) -> Self {
        Reply::Json(document.into())
    }

    /// A value as a JSON document.
    pub fn bare(value: &(impl Serialize + ?Sized)) -> Self {
        Reply::data(Api::V1, |out| json::value(out, value))
    }

    /// JSON data from `write`. v1 gets plain data, v2 and v3 a result object (`code`, `message`, `data`).
    pub fn data(api: Api, write: impl FnOnce(&mut Document)) -> Self {
        let mut out = Document::default();
        match api {
            Api::V1 => write(&mut out),
            Api::V2 | Api::V3 => {
                out.extend_from_slice(RESULT);
                write(&mut out);
                out.push(b'}');
            }
        }
        Reply::json(out)
    }

    /// A value as JSON. v1 gets plain data, v2 and v3 a result object.
    pub fn value(api: Api, value: &(impl Serialize + ?Sized)) -> Self {
        Reply::data(api, |out| json::value(out, value))
    }

    /// A value in an answer of `/core` and `/console`. All versions get a result object, v1 with the code 200.
    pub fn core(api: Api, value: &(impl Serialize + ?Sized)) -> Self {
        Reply::core_data(api, |out| json::value(out, value))
    }

    /// JSON data from `write`, in the same form as [`Reply::core`].
    pub fn core_data(api: Api, write: impl FnOnce(&mut Document)) -> Self {
        match api {
            Api::V1 => {
                let mut out = Document::from(RESULT_OF_V1.to_vec());
                write(&mut out);
                out.push(b'}');
                Reply::json(out)
            }
            Api::V2 | Api::V3 => Reply::data(api, write),
        }
    }

    /// The same reply, as gzip if it has a compressed list.
    #[inline]
    pub(crate) fn shortest(self, compression: &ListCompression) -> Self {
        let Reply::Json(document) = &self else {
            return self;
        };
        let Some(member) = compression.member(document, 0) else {
            return self;
        };
        let mut response = with_type(member.into_response(None), JSON);
        let headers = response.headers_mut();
        headers.insert(CONTENT_ENCODING, GZIP);
        headers.insert(VARY, CHOOSE_GZIP);
        Reply::Whole(response)
    }

    /// An error of v1 and v2 with the HTTP status 200. Only the code shows that it is an error.
    pub fn core_failure(code: u32, message: &str) -> Self {
        Reply::bare(&json!({"code": code, "message": message, "data": Value::Null}))
    }
}

/// The form that the caller accepts, from its header `Accept`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AcceptedForm {
    /// Text as `text/plain`, pages as JSON.
    Plain,
    /// Text as `text/html`, pages as HTML: for browsers.
    Html,
    /// Like `Plain`, but metrics in the form of OpenMetrics.
    OpenMetrics,
}

const TEXT_PLAIN: HeaderValue = HeaderValue::from_static("text/plain;charset=UTF-8");
const TEXT_HTML: HeaderValue = HeaderValue::from_static("text/html;charset=UTF-8");
const HTML_PAGE: HeaderValue = HeaderValue::from_static("text/html;charset=utf-8");
const JSON: HeaderValue = HeaderValue::from_static("application/json");
const GZIP: HeaderValue = HeaderValue::from_static("gzip");
/// The headers by which a client gets gzip. A cache may give a plain list to anybody.
const CHOOSE_GZIP: HeaderValue = HeaderValue::from_static("Accept-Encoding, User-Agent, Client-Version");
const JSON_LINES: HeaderValue = HeaderValue::from_static("application/x-ndjson");
const ACTUATOR: HeaderValue = HeaderValue::from_static("application/vnd.spring-boot.actuator.v3+json");

impl AcceptedForm {
    fn text(self) -> HeaderValue {
        match self {
            AcceptedForm::Plain | AcceptedForm::OpenMetrics => TEXT_PLAIN,
            AcceptedForm::Html => TEXT_HTML,
        }
    }

    /// The bytes of a text, which may contain parts of the request.
    fn body(self, text: String) -> Vec<u8> {
        match self {
            AcceptedForm::Plain | AcceptedForm::OpenMetrics => text.into_bytes(),
            AcceptedForm::Html => error_page::escaped(&text).into_bytes(),
        }
    }
}

/// The response to a success.
pub fn success(reply: Reply, accepted: AcceptedForm) -> Response<Body> {
    let (content_type, body) = match reply {
        Reply::Whole(response) => return response,
        Reply::Lines(lines) => {
            let mut response = Response::new(lines);
            response.headers_mut().insert(CONTENT_TYPE, JSON_LINES);
            return response;
        }
        Reply::Text(text) => (accepted.text(), Bytes::from_static(text.as_bytes())),
        Reply::Owned(text) => (accepted.text(), accepted.body(text).into()),
        Reply::Page(page) => (TEXT_HTML, Bytes::from_static(page.as_bytes())),
        Reply::Json(document) | Reply::Failed(_, document) => {
            return with_type(document.into_response(None), JSON);
        }
        Reply::Actuator(document) => (ACTUATOR, Bytes::from_static(document.as_bytes())),
        Reply::Metrics(metrics) => {
            let form = match accepted {
                AcceptedForm::OpenMetrics => Form::OpenMetrics,
                AcceptedForm::Plain | AcceptedForm::Html => Form::Plain,
            };
            let content_type = HeaderValue::from_static(form.content_type());
            (content_type, text::write(metrics.families(), form).into())
        }
    };
    with_type(Response::new(Body::from(body)), content_type)
}

fn with_type(mut response: Response<Body>, content_type: HeaderValue) -> Response<Body> {
    response.headers_mut().insert(CONTENT_TYPE, content_type);
    response
}

/// The response to a failure on `path`, in the form of this version of the API.
pub fn failure(
    failure: HttpFailure,
    api: Api,
    accepted: AcceptedForm,
    path: &str,
    now: Millis,
) -> Response<Body> {
    let HttpFailure {
        header,
        status,
        text,
        form,
        code,
        denial,
        ..
    } = failure;
    let text = denial.filter(|_| api == Api::V3).map_or(text, text_in_v3);
    let is_result = api != Api::V1;
    let (content_type, body) = match (form, accepted) {
        (HttpForm::Text | HttpForm::Caused | HttpForm::State, _) if is_result => {
            // The command line of Nacos prints only the message.
            let has_reason = status == StatusCode::NOT_IMPLEMENTED
                || ["/ai/prompt", "/ai/skills"]
                    .iter()
                    .any(|part| path.contains(part));
            let message = if has_reason { &text } else { code.message };
            (Some(JSON), result(code, message, Some(&text)))
        }
        (HttpForm::Message, _) if is_result => (Some(JSON), result(code, &text, None)),
        (HttpForm::Text | HttpForm::Message | HttpForm::Plain, _) => {
            (Some(accepted.text()), accepted.body(text))
        }
        (HttpForm::Caused, _) => (Some(accepted.text()), accepted.body(format!("caused: {text};"))),
        (HttpForm::Bare | HttpForm::State, _) => (None, text.into_bytes()),
        (HttpForm::Page, AcceptedForm::Plain | AcceptedForm::OpenMetrics) => {
            (Some(JSON), error_page::json_page(status, &text, path, now))
        }
        (HttpForm::Page, AcceptedForm::Html) => (Some(HTML_PAGE), error_page::html_page(status, &text)),
    };
    let mut response = Response::new(Body::from(body));
    *response.status_mut() = status;
    let headers = response.headers_mut();
    if let Some((name, value)) = header.map(|header| *header) {
        headers.insert(name, value);
    }
    if matches!(
        status,
        StatusCode::SERVICE_UNAVAILABLE | StatusCode::TOO_MANY_REQUESTS
    ) {
        headers.insert(RETRY_AFTER, HeaderValue::from_static("1"));
    }
    match content_type {
        Some(content_type) => {
            headers.insert(CONTENT_TYPE, content_type);
        }
        None => {
            headers.insert(PRAGMA, HeaderValue::from_static("no-cache"));
            headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-cache,no-store"));
        }
    }
    response
}

fn result(code: Code, message: &str, data: Option<&str>) -> Vec<u8> {
    let mut out = b"{\"code\":".to_vec();
    json::unsigned(&mut out, code.number.into());
    json::member(&mut out, "message");
    json::string(&mut out, message);
    json::member(&mut out, "data");
    json::value(&mut out, &data);
    out.push(b'}');
    out
}

/// The response to a method that the path does not have. `allowed` lists the methods of the path.
pub(crate) fn method_not_allowed(
    allowed: &str,
    method: &str,
    api: Api,
    accepted: AcceptedForm,
    path: &str,
    now: Millis,
) -> Response<Body> {
    let text = match api {
        Api::V1 | Api::V2 => format!("Request method '{method}' is not supported, use {allowed}"),
        Api::V3 => format!("Method '{method}' is not supported."),
    };
    let page = HttpFailure::page(StatusCode::METHOD_NOT_ALLOWED, text);
    let mut response = failure(page, api, accepted, path, now);
    if let Ok(allowed) = HeaderValue::from_str(allowed) {
        response.headers_mut().insert(ALLOW, allowed);
    }
    response
}

#[cfg(test)]
mod tests {
    use http_body_util::BodyExt;

    use super::*;

    async fn body(response: Response<Body>) -> String {
        let body = response.into_body().collect().await.unwrap().to_bytes();
        String::from_utf8(body.to_vec()).unwrap()
    }

    #[tokio::test]
    async fn data_are_bare_in_v1_and_in_a_result_later() {
        for (api, done, data) in [
            (Api::V1, "ok", "[1]"),
            (
                Api::V2,
                r#"{"code":0,"message":"success","data":"ok"}"#,
                r#"{"code":0,"message":"success","data":[1]}"#,
            ),
        ] {
            assert_eq!(body(success(Reply::done(api), AcceptedForm::Plain)).await, done);
            assert_eq!(
                body(success(Reply::value(api, &[1]), AcceptedForm::Plain)).await,
                data
            );
        }
        let core = success(Reply::core(Api::V1, "UP"), AcceptedForm::Plain);
        assert_eq!(body(core).await, r#"{"code":200,"message":null,"data":"UP"}"#);
    }

    #[tokio::test]
    async fn a_failure_is_text_in_v1_and_a_result_later() {
        let refused = || HttpFailure::invalid("x \"y\"");
        let answer = |failed, api| failure(failed, api, AcceptedForm::Plain, "/p", Millis(0));
        assert_eq!(body(answer(refused(), Api::V1)).await, "x \"y\"");
        assert_eq!(
            body(answer(refused(), Api::V2)).await,
            r#"{"code":20002,"message":"parameter validate error","data":"x \"y\""}"#
        );
        assert_eq!(
            body(answer(
                HttpFailure::new(HttpForm::Message, StatusCode::OK, "t"),
                Api::V3
            ))
            .await,
            r#"{"code":30000,"message":"t","data":null}"#
        );
        let bare = HttpFailure::new(HttpForm::Bare, StatusCode::BAD_REQUEST, "t");
        let response = answer(bare, Api::V3);
        assert!(!response.headers().contains_key(CONTENT_TYPE));
        assert_eq!(body(response).await, "t");
    }
}
