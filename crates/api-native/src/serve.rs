//! Serves a request to the native API: finds its row, reads the query, calls `Admission::admit`, reads the body, catches up with
//! the leader for a linearizable read, and calls the handler. Changes go to the audit log.

use axum::body::Body;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::header::{ALLOW, CACHE_CONTROL, IF_MATCH, REFERRER_POLICY};
use http::request::Parts;
use http::{HeaderValue, Method, Response};
use rollcall_api::http::app::{HttpApp, NativeApi, UnreadBody};
use rollcall_api::http::request::client_address;
use rollcall_api::http::request::error::HttpError;
use rollcall_api::http::request::params::{BodyKind, Params};
use rollcall_api::http::{allowed_risks, rule_override};
use rollcall_api_types::configurations::AUTHOR;
use rollcall_api_types::endpoint::PREFIX;
use rollcall_api_types::{ApiError, Consistency, ErrorCode};
use rollcall_app::audit::{ChangeFailure, ChangeOutcome, run_change};
use rollcall_app::audit::{Target, Verdict, short};
use rollcall_app::callers::request_record::RequestRecord;
use rollcall_app::request::Sender;
use rollcall_core::Limit;
use rollcall_core::limits;
use rollcall_node::rights::Access;
use rollcall_node::{Call, CallChannel, Subject, Verb};

use crate::failure::Failure;
use crate::request::{Admitted, Notes};
use crate::row::{Decoded, Row};
use crate::{identity, table};

/// Bytes that a body with whole texts may have for each byte of `message_limit`, as in the forms of Nacos.
const TEXT_GROWTH: usize = 3;

/// The native API of a node.
#[derive(Clone, Copy, Debug)]
pub struct Native;

impl NativeApi for Native {
    fn answer<'a>(
        &self,
        app: &'a HttpApp,
        path: &'a str,
        parts: &'a Parts,
        body: Box<dyn UnreadBody + 'a>,
        record: &'a mut RequestRecord<'_>,
    ) -> BoxFuture<'a, (Option<&'static str>, Response<Body>)> {
        Box::pin(answer(app, path, parts, body, record))
    }

    fn failure(&self, error: HttpError) -> Response<Body> {
        Failure::from(error).into_response()
    }
}

async fn answer(
    app: &HttpApp,
    path: &str,
    parts: &Parts,
    body: Box<dyn UnreadBody + '_>,
    record: &mut RequestRecord<'_>,
) -> (Option<&'static str>, Response<Body>) {
    let rows = table::rows_of(path.strip_suffix('/').unwrap_or(path));
    let method = if parts.method == Method::HEAD {
        "GET"
    } else {
        parts.method.as_str()
    };
    let mut response = match rows.iter().find(|row| row.declaration.method == method) {
        Some(row) => serve(app, row, parts, body, record)
            .await
            .unwrap_or_else(|failure| {
                if let Some(limit) = failure.uncounted {
                    app.exec().node().limits().refuse(limit);
                }
                failure.into_response()
            }),
        None => without_row(rows, path, method),
    };
    let headers = response.headers_mut();
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    headers.insert(REFERRER_POLICY, HeaderValue::from_static("no-referrer"));
    (rows.first().map(|row| row.declaration.path), response)
}

/// `others` are the rows of the path.
fn without_row(others: &[Row], path: &str, method: &str) -> Response<Body> {
    if others.is_empty() {
        let message = format_args!("there is no path {path}; {PREFIX}openapi.json lists all");
        return Failure::from(ApiError::new(ErrorCode::UnknownPath, message)).into_response();
    }
    let methods: Vec<_> = others.iter().map(|row| row.declaration.method).collect();
    let methods = methods.join(", ").replace("GET", "GET, HEAD");
    let message = format!("{path} has no method {method}; use {methods}");
    let mut response = Failure::from(ApiError::new(ErrorCode::MethodNotAllowed, message)).into_response();
    response
        .headers_mut()
        .extend(HeaderValue::try_from(methods).map(|methods| (ALLOW, methods)));
    response
}

async fn serve(
    app: &HttpApp,
    row: &Row,
    parts: &Parts,
    body: Box<dyn UnreadBody + '_>,
    record: &mut RequestRecord<'_>,
) -> Result<Response<Body>, Failure> {
    record.route = row.declaration.path;
    let (params, decoded, sender) = match admit(app, row, parts, record).await {
        Ok(admitted) => admitted,
        Err(failure) => {
            body.discard().await;
            return Err(failure);
        }
    };
    let body = read_body(app, row, body).await?;
    if row.consistency(&params)? == Some(Consistency::Linearizable) {
        app.application().store().catch_up().await?;
    }
    let notes = Notes::default();
    let served = decoded.serve(Admitted::new(app, sender.clone(), parts, &notes), body);
    let (subject, verb) = (decoded.subject(), row.verb);
    let entry = || sender.entry(row.call_name(), Some(subject));
    let result = if matches!(verb, Verb::Write | Verb::Remove | Verb::Operate | Verb::Propose) {
        let mut entry = entry();
        let parameters = params
            .pairs()
            .map(|(name, value)| (name.to_owned(), short(value)));
        entry.parameters.extend(parameters);
        let address = params
            .get("ip")
            .zip(params.get("port").and_then(|port| port.parse().ok()));
        let targets = Target::of(subject, address, params.get("cluster"));
        run_change(app.application(), entry, targets, served, |result, entry| {
            notes.move_to(entry);
            let is_refused = result
                .as_ref()
                .is_err_and(|it| it.denial.is_some() || it.status().as_u16() == 403);
            match result {
                _ if notes.is_dry_run() && !is_refused => ChangeOutcome::DryRun,
                Ok(_) => ChangeOutcome::Done,
                Err(failure) => ChangeOutcome::Failed(ChangeFailure {
                    denial: failure.denial,
                    is_forbidden: failure.status().as_u16() == 403,
                    status: failure.status().to_string(),
                }),
            }
        })
        .await
    } else {
        let result = served.await;
        // A login writes its own entry.
        if let Some(denial) = result
            .as_ref()
            .err()
            .and_then(|failure| failure.denial)
            .filter(|_| verb != Verb::Connect)
        {
            app.application()
                .audit()
                .note(entry().because(denial), Verdict::Refused);
        }
        result
    };
    let mut response = result.map_err(|failure| failure.naming_right(verb, subject))?;
    response.headers_mut().extend(notes.take_headers());
    Ok(response)
}

/// Reads the query, finds out who asks, and asks the node whether the request may be served now.
async fn admit(
    app: &HttpApp,
    row: &Row,
    parts: &Parts,
    record: &mut RequestRecord<'_>,
) -> Result<(Params, Box<dyn Decoded>, Sender), Failure> {
    let (exec, limits) = (app.exec(), app.exec().node().limits());
    let query = app.read_query(parts, Limit::FormBytes)?;
    limits.check(Limit::FormBytes, query.len())?;
    let params = Params::read(&query, &Bytes::new(), &BodyKind::Ignored)?;
    limits.check(Limit::FormParameters, params.len())?;
    let decoded = row.decode(&params)?;
    let from = record.source.from;
    let identity = identity::identify(app, parts, from).await;
    let (subject, needs_login) = (decoded.subject(), app.consoles_need_login());
    record.describe(&identity, row.verb, Some(subject));
    let call = Call {
        who: CallChannel::Request,
        verb: row.verb,
        subjects: &[subject],
        surface: row.surface,
        identity: &identity,
        needs_login,
        is_forwarded: client_address::is_forwarded(parts),
    };
    let mut sender = Sender::admit(exec, app.application().audit(), &call, from, || row.call_name())
        .map_err(|error| Failure::from(error).naming_right(row.verb, subject))?;
    identity::check_origin(app, parts, &identity, row.verb, row.surface)?;
    identity::check_host(app, parts, &identity, subject)?;
    let proven = exec
        .node()
        .rights()
        .scope_with_login(&identity, exec.now())
        .unwrap_or_default();
    sender.may_operate = app.is_open_to(&sender) || proven.may(Access::Write, Subject::Cluster);
    let said = parts
        .headers
        .get(AUTHOR)
        .map(|name| String::from_utf8_lossy(name.as_bytes()));
    sender.said_name = said
        .filter(|name| !name.is_empty())
        .map(|name| limits::clipped(&name).into());
    if needs_login {
        sender.scope = proven; // Admission control does not check a public subject.
    }
    sender.allowed = allowed_risks::of(&parts.headers);
    if matches!(row.verb, Verb::Write | Verb::Remove) {
        if parts.headers.contains_key(IF_MATCH) {
            return Err(ApiError::invalid("If-Match", "send the etag as the parameter ifMatch").into());
        }
        rule_override::admit(app, &parts.headers, &mut sender, || row.call_name())?;
    }
    Ok((params, decoded, sender))
}

async fn read_body(app: &HttpApp, row: &Row, body: Box<dyn UnreadBody + '_>) -> Result<Bytes, Failure> {
    if row.has_texts {
        return Ok(body.read(app, TEXT_GROWTH).await?);
    }
    let body = body.read(app, 1).await?;
    app.exec()
        .node()
        .limits()
        .check(Limit::LongFormBytes, body.len())?;
    Ok(body)
}
