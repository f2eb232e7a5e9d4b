//! Answers a request: finds its route, reads the parameters, calls `Admission::admit`, and then the handler.
//!
//! Ignores headers with which members of other registries mark forwarded requests. Members use a separate port, so
//! every caller here is a client.

use axum::body::Body;
use http::header::{ACCEPT, CONNECTION};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Method, Request, Response, StatusCode, Uri, Version};
use rollcall_app::audit::Verdict;
use rollcall_app::callers::observation::Observation;
use rollcall_app::callers::request_record::RequestRecord;
use rollcall_app::request::Sender;
use rollcall_core::Limit;
use rollcall_net::listen::long_queries::QueryTail;
use rollcall_node::rights::Identity;
use rollcall_node::{Call, CallChannel, Login, Subject, Surface, Verb};
use rollcall_platform::metrics::text::Form;
use rollcall_wire::api_version::Api;

use crate::http::ai::mcp_clients;
use crate::http::app::{Entrance, HttpApp};
use crate::http::auth::login;
use crate::http::naming::udp_poll;
use crate::http::reply::{self, AcceptedForm, Reply, Routine};
use crate::http::request::body::RequestBody;
use crate::http::request::client_address::{self, Caller};
use crate::http::request::credentials::{self, Passwords};
use crate::http::request::error::HttpError;
use crate::http::request::params::{BodyKind, Params};
use crate::http::request::{cors_and_csrf, headers};
use crate::http::route::{Operation, Route};
use crate::http::router::RouteMatch;
use crate::http::{allowed_risks, rule_override};
use crate::http::{audited, configs, console, refusals, router};
use crate::request_source;
use crate::status_codes::{HttpFailure, HttpForm, left_out};

/// Stands for a path without a route, which may have any text of the caller.
const NO_ROUTE: &str = "UNKNOWN";

/// What the path and the method of a request select.
#[derive(Clone, Copy)]
struct MatchedRoute<'a> {
    route: &'a Route,
    operation: &'a Operation,
}

impl HttpApp {
    /// Answers a request.
    pub async fn answer(&self, request: Request<impl RequestBody>) -> Response<Body> {
        let (parts, body) = request.into_parts();
        let accepted = accepted_form(&parts.headers);
        let (exec, began) = (self.exec(), self.exec().clock().fine());
        let method = method_name(&parts.method);
        let from = client_address::nearest_address(&parts);
        let record = RequestRecord::new(request_source::of_http(from, &parts.headers), method, NO_ROUTE);
        let mut observed = Observation::begin(self.application(), record, began);
        let (route, mut response) = if let Some(QueryTail::TooLong) = parts.extensions.get() {
            let (found, _) = self.find_route(parts.uri.path());
            let limit = found.map_or(Limit::FormBytes, |(route, _)| route.form_limit());
            (None, self.failure(&parts.uri, self.refuse_long_query(limit)))
        } else if cors_and_csrf::is_preflight(&parts.method, &parts.headers) {
            let allowed = self.settings().browser_rules.preflight(&parts.headers);
            let response = allowed.unwrap_or_else(|| {
                let text = "Invalid CORS request";
                let failure = HttpFailure::new(HttpForm::Bare, StatusCode::FORBIDDEN, text);
                reply::failure(failure, Api::V1, accepted, parts.uri.path(), exec.now().wall)
            });
            (None, response)
        } else {
            self.route(&parts, body, accepted, &mut observed.record).await
        };
        self.settings()
            .browser_rules
            .protect(&parts.headers, response.headers_mut());
        let below = parts.uri.path().strip_prefix(self.context_path());
        if below.is_some_and(|below| below.starts_with("/v1/cs/")) {
            configs::complete_content_type(response.headers_mut());
        }
        let status = response.status();
        let path = route.unwrap_or(NO_ROUTE);
        let ended = exec.clock().fine();
        self.calls().record(path, method, status, began, ended);
        observed.record.route = path;
        observed.responded(status.as_u16(), ended);
        if is_cut_short(status) && parts.version < Version::HTTP_2 {
            let close = HeaderValue::from_static("close");
            response.headers_mut().insert(CONNECTION, close);
        }
        if parts.method == Method::HEAD {
            response.map(|_| Body::empty())
        } else {
            response
        }
    }

    /// The answer, and the path of its route if it has one.
    async fn route(
        &self,
        parts: &Parts,
        body: impl RequestBody,
        accepted: AcceptedForm,
        record: &mut RequestRecord<'_>,
    ) -> (Option<&'static str>, Response<Body>) {
        if let Some((path, response)) = console::answer(self, parts, accepted).await {
            return (Some(path), response);
        }
        let path = parts.uri.path();
        let now = || self.exec().now().wall;
        let (found, below) = self.find_route(path);
        let Some((route, in_path)) = found else {
            return match self.native_path(path) {
                Some((native, path)) => native.answer(self, path, parts, Box::new(body), record).await,
                None => (None, self.no_such_path(&parts.method, path, below, accepted)),
            };
        };
        let method = if parts.method == Method::HEAD {
            "GET"
        } else {
            parts.method.as_str()
        };
        let Some(operation) = route.operation(method) else {
            let method = parts.method.as_str();
            let response = self
                .not_implemented(path, accepted)
                .filter(|_| !path.contains("/ai/mcp"))
                .unwrap_or_else(|| {
                    reply::method_not_allowed(&route.methods(), method, route.api, accepted, path, now())
                });
            return (Some(route.path), response);
        };
        record.route = route.path;
        let response = match self.handle(route, operation, &in_path, parts, body, record).await {
            Ok(success) => {
                match &success {
                    Reply::Failed(code, _) => record.error = Some(code.cast_signed()),
                    Reply::Whole(whole) => record.is_routine = whole.extensions().get::<Routine>().is_some(),
                    _ => {}
                }
                reply::success(success, accepted)
            }
            Err(mut failure) => {
                record.error = Some(failure.code.number.cast_signed());
                if let Some(denial) = failure.denial {
                    refusals::note_denial(self, &parts.headers, record, denial);
                }
                if route.path.ends_with("/login") {
                    failure = login::temporary_as_json(failure, route.api);
                }
                if route.path == mcp_clients::ENDPOINTS {
                    failure = mcp_clients::to_be_repeated(failure, parts);
                }
                if let Some(limit) = failure.uncounted {
                    self.exec().node().limits().refuse(limit);
                }
                reply::failure(failure, route.api, accepted, path, now())
            }
        };
        (Some(route.path), response)
    }

    /// The route of a path, and the part of the path below the context path.
    #[inline]
    fn find_route<'a>(&self, path: &'a str) -> (Option<RouteMatch<'a>>, Option<&'a str>) {
        let trimmed = path.strip_suffix('/').unwrap_or(path);
        let below = trimmed.strip_prefix(self.context_path());
        let found = match self.entrance() {
            Entrance::Clients => below
                .and_then(router::for_clients)
                .or_else(|| router::outside(trimmed)),
            Entrance::Consoles => below.and_then(router::for_consoles),
        };
        (found, below)
    }

    /// The answer to a request for `uri` that no handler has answered.
    pub fn failure(&self, uri: &Uri, error: HttpError) -> Response<Body> {
        let path = uri.path();
        if let Some((native, _)) = self.native_path(path) {
            return native.failure(error);
        }
        let api = path.strip_prefix(self.context_path()).map_or(Api::V1, Api::of);
        reply::failure(
            error.into(),
            api,
            AcceptedForm::Plain,
            path,
            self.exec().now().wall,
        )
    }

    /// The answer for a call of a feature that this server leaves out.
    fn not_implemented(&self, path: &str, accepted: AcceptedForm) -> Option<Response<Body>> {
        let text = left_out::message(path).filter(|_| path.contains("/v3/"))?;
        let failure = HttpFailure::text(StatusCode::NOT_IMPLEMENTED, text);
        Some(reply::failure(
            failure,
            Api::V3,
            accepted,
            path,
            self.exec().now().wall,
        ))
    }

    /// The answer for a path that does not exist. `below` is the part below the context path.
    fn no_such_path(
        &self,
        method: &Method,
        path: &str,
        below: Option<&str>,
        accepted: AcceptedForm,
    ) -> Response<Body> {
        let now = self.exec().now().wall;
        if let Some(response) = self.not_implemented(path, accepted) {
            return response;
        }
        let text = match below {
            Some(below) if Api::of(below) == Api::V3 => format!("No endpoint {method} {path}."),
            Some(below) if !below.starts_with("/v1/ns") => "No message available".to_owned(),
            _ => format!("no such api:{method}:{path}"),
        };
        // No client uses paths outside the context path, so answer with a page for people.
        let accepted = if below.is_some() {
            accepted
        } else {
            AcceptedForm::Html
        };
        let failure = HttpFailure::page(StatusCode::NOT_FOUND, text);
        reply::failure(failure, Api::V1, accepted, path, now)
    }

    async fn handle(
        &self,
        route: &Route,
        operation: &Operation,
        in_path: &[(&'static str, &str)],
        parts: &Parts,
        body: impl RequestBody,
        record: &mut RequestRecord<'_>,
    ) -> Result<Reply, HttpFailure> {
        let params = self.read(route, in_path, parts, body).await;
        let verb = operation.verb.verb(self, params.as_ref().ok());
        let is_audited = params
            .as_ref()
            .is_ok_and(|params| audited::is_audited(self, operation, verb, params));
        // Refuse the request because of rights and the state of the node first, and only then because of its parameters.
        let mut sender = self
            .admit(
                MatchedRoute { route, operation },
                verb,
                is_audited,
                parts,
                params.as_ref().ok(),
                record,
            )
            .await?;
        let mut params = params?;
        if is_audited {
            sender.allowed = allowed_risks::of(&parts.headers);
            rule_override::admit(self, &parts.headers, &mut sender, || route.call_name(operation))?;
        }
        params.set_sender(sender);
        if is_audited {
            return Box::pin(audited::serve(self, (route, operation), params)).await;
        }
        operation.serve(self, &params).await.inspect_err(|failure| {
            refusals::note_admitted(self, operation, &params, failure);
            if let Some(denial) = failure.denial {
                self.application().audit().note(
                    audited::entry((route, operation), &params).because(denial),
                    Verdict::Refused,
                );
            }
        })
    }

    /// Finds out who sends a request, and asks the node whether it may be served now. `params` is `None` when the
    /// parameters cannot be read.
    async fn admit(
        &self,
        matched: MatchedRoute<'_>,
        verb: Verb,
        is_audited: bool,
        parts: &Parts,
        params: Option<&Params>,
        record: &mut RequestRecord<'_>,
    ) -> Result<Sender, HttpFailure> {
        let MatchedRoute { route, operation } = matched;
        let exec = self.exec();
        let from = record.source.from;
        let subject = params.map(|params| match operation.subject.subject(params) {
            Subject::FirstAdministrator if verb == Verb::Read => Subject::Public,
            subject => subject,
        });
        let is_about_users = subject.is_some_and(|subject| subject.is_for_administrators());
        let closed = self.users().settings.closed_classes;
        let needs_login = closed.contains(operation.class.class(params));
        let rebound = self.settings().browser_rules.rebound_name(parts, subject);
        let has_login = needs_login
            || rebound.is_some()
            || verb == Verb::Operate
            || exec.node().rights().login() != Login::Off;
        let identity = if has_login || is_about_users || is_audited {
            let takes_password = has_login && !is_about_users && subject != Some(Subject::Public);
            let passwords = match takes_password {
                true if route.takes_basic_login() => Passwords::AlsoBasic,
                true => Passwords::Named,
                false => Passwords::Ignored,
            };
            credentials::identify(self.application(), parts, params, from, passwords).await
        } else {
            Identity::default() // Nothing depends on the identity.
        };
        record.describe(&identity, verb, subject);
        // Changes of namespaces and passwords are work of operators too, although they need another right.
        let is_of_operators = route.surface == Surface::Process && matches!(verb, Verb::Write | Verb::Remove);
        let checked = if is_of_operators { Verb::Operate } else { verb };
        self.settings().browser_rules.check(parts, checked)?;
        if let Some(name) = rebound.filter(|_| !needs_login && self.serves_without_account(&identity)) {
            return Err(cors_and_csrf::rebinding_refusal(name));
        }
        let call = Call {
            who: CallChannel::Request,
            verb,
            subjects: subject.as_slice(),
            surface: match route.surface {
                Surface::ClientsV1(_) => {
                    Surface::ClientsV1(parts.uri.path_and_query().map_or("", |path| path.as_str()))
                }
                surface => surface,
            },
            identity: &identity,
            needs_login,
            // Nothing else depends on it.
            is_forwarded: (verb == Verb::Operate || is_about_users || is_audited)
                && client_address::is_forwarded(parts),
        };
        let admitted = Sender::admit(exec, self.application().audit(), &call, from, || {
            route.call_name(operation)
        });
        admitted
            .map_err(|error| refusals::naming_right(error.into(), verb, subject))
            .inspect_err(|failure| {
                if let Some(params) = params {
                    refusals::note(self, operation, params, &identity, from, failure);
                }
            })
    }

    async fn read(
        &self,
        route: &Route,
        in_path: &[(&'static str, &str)],
        parts: &Parts,
        body: impl RequestBody,
    ) -> Result<Params, HttpFailure> {
        let content_type = headers::content_type(&parts.headers);
        let kind = route.body_kind(content_type.as_ref().ok().copied().flatten());
        let growth = route.form_growth(&kind);
        let body = self.read_body(body, growth).await?;
        if !body.is_empty() {
            content_type?;
        }
        let query = self.read_query(parts, route.form_limit())?;
        let limits = self.exec().node().limits();
        let form = if kind == BodyKind::Ignored { 0 } else { body.len() };
        limits.check(route.form_limit(), (query.len() + form) / growth)?;
        let params = Params::read(&query, &body, &kind)?;
        limits.check(Limit::FormParameters, params.len())?;
        let mut params = params.of(route.api, route.api.missing_text(&parts.method));
        for (name, raw) in in_path {
            params.add_from_path(name, raw)?;
        }
        if route.is_about_configurations() || route.path == mcp_clients::ENDPOINTS {
            params.set_headers(parts.headers.clone());
        }
        if route.lists_instances() && headers::takes_gzip(&parts.headers) {
            params.set_gzip_agent(headers::agent(&parts.headers));
        }
        // The response of a node that is cut off to a heartbeat depends on the client.
        let is_cut_off = !self.exec().node().is_confirmed();
        if route.is_about_configurations() || params.has(udp_poll::port_name(route.api)) || is_cut_off {
            params.set_caller(Caller::of(parts));
        }
        Ok(params)
    }
}

/// True when a part of the request was not read. Then an HTTP/1 connection cannot be used again.
fn is_cut_short(status: StatusCode) -> bool {
    matches!(
        status,
        StatusCode::PAYLOAD_TOO_LARGE | StatusCode::URI_TOO_LONG | StatusCode::REQUEST_TIMEOUT
    )
}

fn accepted_form(headers: &HeaderMap) -> AcceptedForm {
    let Some(accept) = headers.get(ACCEPT).filter(|accept| *accept != "*/*") else {
        return AcceptedForm::Plain;
    };
    let accept = String::from_utf8_lossy(accept.as_bytes());
    let accept = accept.trim_start();
    if accept.starts_with("text/html") {
        AcceptedForm::Html
    } else if Form::wanted(accept) == Form::OpenMetrics {
        AcceptedForm::OpenMetrics
    } else {
        AcceptedForm::Plain
    }
}

/// The name of a method in metrics. All unknown methods have the same name.
fn method_name(method: &Method) -> &'static str {
    match method.as_str() {
        "GET" => "GET",
        "HEAD" => "HEAD",
        "POST" => "POST",
        "PUT" => "PUT",
        "DELETE" => "DELETE",
        "PATCH" => "PATCH",
        "OPTIONS" => "OPTIONS",
        _ => "UNKNOWN",
    }
}
