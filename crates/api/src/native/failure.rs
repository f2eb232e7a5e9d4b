//! Turns the errors of the node and of its use cases into the native form.

use axum::body::Body;
use http::header::{CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use http::{HeaderValue, Response, StatusCode};
use rollcall_api_types::{ApiError, ErrorCode};
use rollcall_app::store::write_failure;
use rollcall_consensus::StoreError;
use rollcall_core::{AboveLimit, Limit, Violation};
use rollcall_domain::configs::refusal::Refusal;
use rollcall_domain::users::rules::UserError;
use rollcall_node::rights::{Access, Denial, PermissionError, access_of};
use rollcall_node::{NodeError, Subject, Verb};

use crate::status_codes::{HttpFailure, clipped};

/// Why a handler has failed. `?` makes one from an [`ApiError`], and from the errors of the node and its use cases.
#[derive(Debug)]
pub struct Failure {
    /// The body of the response.
    pub error: ApiError,
    /// The reason, if the caller is refused because of who the caller is.
    pub(super) denial: Option<Denial>,
    /// True when the message names the missing right already.
    names_right: bool,
    /// The limit that the request was above, if its refusal is not counted yet.
    pub(super) uncounted: Option<Limit>,
    /// True when it is the request line that is too large. HTTP has a status of its own for that.
    is_line_too_long: bool,
}

impl Failure {
    fn new(code: ErrorCode, message: impl ToString) -> Self {
        ApiError::new(code, message).into()
    }

    /// The same failure, about this field.
    #[must_use]
    pub fn at(self, field: &str) -> Self {
        Failure {
            error: self.error.at(field),
            ..self
        }
    }

    /// The refusal of a caller who lacks the right that `message` names.
    pub(super) fn lacking_right(message: impl ToString) -> Self {
        Failure {
            denial: Some(Denial::NoRight),
            names_right: true,
            ..Failure::new(ErrorCode::Forbidden, message)
        }
    }

    /// Lets the refusal of a caller without a right name the right that the call needs.
    pub(super) fn naming_right(mut self, verb: Verb, subject: Subject<'_>) -> Self {
        if self.denial != Some(Denial::NoRight) || self.names_right {
            return self;
        }
        let (action, role) = match access_of(verb) {
            Access::Read => ("r", "ROLE_VIEWER"),
            Access::Write => ("w", "ROLE_OPERATOR"),
        };
        let right = match subject {
            _ if subject.is_for_administrators() => "the role ROLE_ADMIN".to_owned(),
            _ if verb == Verb::Operate => format!("the role {role}"),
            Subject::Service { .. }
            | Subject::Configuration { .. }
            | Subject::Secrets { .. }
            | Subject::AiResource { .. } => {
                format!("the permission {action} on {subject}")
            }
            Subject::Services(_) | Subject::Configurations(_) => {
                format!("the permission {action} on what it names in {subject}")
            }
            _ => format!("the role {role}"),
        };
        self.error.message = format!("this call needs {right}");
        self
    }

    pub(super) fn status(&self) -> StatusCode {
        if self.is_line_too_long {
            return StatusCode::URI_TOO_LONG;
        }
        StatusCode::from_u16(self.error.code.status()).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
    }

    pub(crate) fn into_response(self) -> Response<Body> {
        let status = self.status();
        let error = ApiError {
            message: clipped(self.error.message),
            field: self.error.field.map(clipped),
            ..self.error
        };
        let mut response = Response::new(Body::from(serde_json::to_vec(&error).unwrap_or_default()));
        *response.status_mut() = status;
        let headers = response.headers_mut();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        headers.extend(match error.code {
            ErrorCode::Unauthenticated => Some((WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"))),
            ErrorCode::Unavailable | ErrorCode::TooManyLogins => {
                Some((RETRY_AFTER, HeaderValue::from_static("1")))
            }
            _ => None,
        });
        response
    }
}

impl From<ApiError> for Failure {
    fn from(error: ApiError) -> Self {
        Failure {
            error,
            denial: None,
            names_right: false,
            uncounted: None,
            is_line_too_long: false,
        }
    }
}

impl From<Denial> for Failure {
    fn from(denial: Denial) -> Self {
        let (code, message) = match denial {
            Denial::NoRight => (ErrorCode::Forbidden, "the caller has no right for this call"),
            Denial::Unavailable => (
                ErrorCode::Unavailable,
                "the login cannot be checked now; the log of the node says why",
            ),
            Denial::Delayed => (
                ErrorCode::TooManyLogins,
                "too many wrong passwords; try again later",
            ),
            Denial::NoUser => (
                ErrorCode::Unauthenticated,
                "sign in, or send a token as 'Authorization: Bearer <token>'",
            ),
            Denial::Invalid | Denial::Forged => (
                ErrorCode::Unauthenticated,
                "the token or the session is not valid here",
            ),
            Denial::Expired => (ErrorCode::Unauthenticated, "the token or the session has expired"),
            Denial::Revoked => (ErrorCode::Unauthenticated, "the token or the session is revoked"),
            Denial::Network => (
                ErrorCode::Unauthenticated,
                "the token is not valid from this address",
            ),
            Denial::NoAccount => (
                ErrorCode::Unauthenticated,
                "the user or the token is locked, ended or removed",
            ),
        };
        Failure {
            denial: Some(denial),
            ..Failure::new(code, message)
        }
    }
}

impl From<HttpFailure> for Failure {
    fn from(failure: HttpFailure) -> Self {
        if let Some(denial) = failure.denial {
            return denial.into();
        }
        let code = match failure.status.as_u16() {
            403 => ErrorCode::Forbidden,
            404 => ErrorCode::NotFound,
            408 => ErrorCode::Timeout,
            409 => ErrorCode::Conflict,
            413 | 414 => ErrorCode::TooLarge,
            400..500 => ErrorCode::Invalid,
            503 => ErrorCode::Unavailable,
            _ => ErrorCode::Internal,
        };
        Failure {
            uncounted: failure.uncounted,
            is_line_too_long: failure.status == StatusCode::URI_TOO_LONG,
            ..Failure::new(code, failure.text.trim_end())
        }
    }
}

impl From<AboveLimit> for Failure {
    fn from(above: AboveLimit) -> Self {
        Failure::new(ErrorCode::TooLarge, above)
    }
}

impl From<Violation> for Failure {
    fn from(violation: Violation) -> Self {
        let (param, rule) = match &violation {
            Violation::TooLong { param, max } => (*param, format!("want at most {max} characters")),
            Violation::IllegalCharacter { param } => match violation.allowed_characters() {
                Some(allowed) => (
                    *param,
                    format!("it has a character that is not allowed. Allowed: {allowed}"),
                ),
                None => (*param, "it has a character that is not allowed".to_owned()),
            },
            Violation::Blank { param } => (*param, "it must not be blank".to_owned()),
            Violation::Port => ("port", "want a number from 0 to 65535".to_owned()),
            Violation::Address(text) => ("ip", format!("{text:?} is neither an IP address nor a host name")),
        };
        Failure {
            uncounted: violation.limit(),
            ..ApiError::invalid(field_of(param), rule).into()
        }
    }
}

/// The native name of a parameter of Nacos, which the rules of the lower crates use.
fn field_of(param: &str) -> &str {
    match param {
        "namespaceId/tenant" | "namespaceId" | "tenant" => "namespace",
        "groupName" => "group",
        "serviceName" | "dataId" | "namespaceShowName" | "username" | "tokenName" => "name",
        "namespaceDesc" | "desc" => "description",
        "clusterName" => "cluster",
        param => param,
    }
}

impl From<NodeError> for Failure {
    fn from(error: NodeError) -> Self {
        let code = match error {
            NodeError::Param(violation) => return violation.into(),
            NodeError::NoOperator(Denial::NoUser) => {
                let mut failure = Failure::from(Denial::NoUser);
                failure.error.message = error.to_string();
                return failure;
            }
            NodeError::Denied(denial) | NodeError::NoOperator(denial) => return denial.into(),
            NodeError::AboveLimit(_) => ErrorCode::TooLarge,
            NodeError::Instance(_) | NodeError::BadPattern(_) | NodeError::Page(_) => ErrorCode::Invalid,
            NodeError::ServiceNotFound { .. }
            | NodeError::NoService(_)
            | NodeError::ClusterEmpty { .. }
            | NodeError::InstanceNotFound => ErrorCode::NotFound,
            NodeError::ServiceExists(_) | NodeError::ServiceNotEmpty(_) | NodeError::WrongKind { .. } => {
                ErrorCode::Conflict
            }
            NodeError::TooManyPatterns
            | NodeError::TooManyConnections
            | NodeError::NotReady
            | NodeError::Uninformed
            | NodeError::Awaits(_)
            | NodeError::CutOff
            | NodeError::Leaving
            | NodeError::Overridden(_)
            | NodeError::Limited(_)
            | NodeError::Unlisted
            | NodeError::Overloaded
            | NodeError::Full
            | NodeError::OverLimit(_)
            | NodeError::Outdated { .. }
            | NodeError::NotStored(_) => ErrorCode::Unavailable,
            NodeError::UnknownConnection | NodeError::NotNaming(_) => ErrorCode::Internal,
        };
        Failure::new(code, error)
    }
}

impl From<StoreError> for Failure {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::TooLarge { .. } => Failure::new(ErrorCode::TooLarge, error),
            _ => write_failure(error).into(),
        }
    }
}

impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::Name(violation) => violation.into(),
            Refusal::AboveLimit(above) => above.into(),
            Refusal::Store(error) => error.into(),
            Refusal::Blank { name, .. } | Refusal::TooLong { name, .. } => {
                Failure::new(ErrorCode::Invalid, refusal).at(field_of(name))
            }
            Refusal::Conflict => Failure::new(ErrorCode::Conflict, "the configuration has changed meanwhile"),
            refusal => HttpFailure::from(refusal).into(),
        }
    }
}

impl From<UserError> for Failure {
    fn from(error: UserError) -> Self {
        match error {
            UserError::Illegal(param, rule) => {
                ApiError::invalid(field_of(param), format_args!("it must be {rule}")).into()
            }
            UserError::Permission(PermissionError::Resource) => {
                Failure::new(ErrorCode::Invalid, error).at("resource")
            }
            UserError::Store(cause @ StoreError::NoLeader(_)) => cause.into(),
            UserError::AboveLimit(above) => above.into(),
            error => HttpFailure::from(error).into(),
        }
    }
}
