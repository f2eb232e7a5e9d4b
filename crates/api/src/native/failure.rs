//! Turns the errors of the node and of its use cases into the native form.

use axum::body::Body;
use http::header::{CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use http::{HeaderValue, Response, StatusCode};
use rollcall_api_types::{ApiError, Detailed, ErrorCode, ErrorDetail, ItemKind};
use rollcall_app::configs::refusal_detail;
use rollcall_app::request::error_details::{Because, detail_of};
use rollcall_app::request::value_rules::{limit_detail, violation_detail};
use rollcall_app::store::write_failure;
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::users::Key;
use rollcall_core::{AboveLimit, Limit, Violation};
use rollcall_domain::configs::refusal::Refusal;
use rollcall_domain::users::rules::{LDAP_GROUP_RULE, NAME_RULE, PASSWORD_RULE, UserError};
use rollcall_node::rights::{Access, Denial, PermissionError, access_of};
use rollcall_node::{NodeError, Subject, Verb};

use crate::status_codes::{HttpFailure, clipped};

/// Largest detail in a response, in bytes. A larger one is left out.
const MAX_DETAIL: usize = 1024;

/// Why a handler has failed. `?` makes one from an [`ApiError`], and from the errors of the node and its use cases.
#[derive(Debug)]
pub struct Failure {
    /// The body of the response.
    pub error: ApiError,
    /// What the message of `error` says, as a code with arguments.
    detail: Option<Box<ErrorDetail>>,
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

    pub(super) fn with(self, detail: impl Into<Option<ErrorDetail>>) -> Self {
        Failure {
            detail: detail.into().map(Box::new),
            ..self
        }
    }

    /// The same failure, with another message and its detail.
    pub(super) fn reworded(mut self, message: impl ToString, detail: ErrorDetail) -> Self {
        self.error.message = message.to_string();
        self.with(detail)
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
    pub(super) fn lacking_right(message: impl ToString, detail: ErrorDetail) -> Self {
        Failure {
            denial: Some(Denial::NoRight),
            names_right: true,
            ..Failure::new(ErrorCode::Forbidden, message).with(detail)
        }
    }

    /// Lets the refusal of a caller without a right name the right that the call needs.
    pub(super) fn naming_right(self, verb: Verb, subject: Subject<'_>) -> Self {
        if self.denial != Some(Denial::NoRight) || self.names_right {
            return self;
        }
        let resource = subject.to_string();
        let (action, role, permission) = match access_of(verb) {
            Access::Read => ("r", "ROLE_VIEWER", ErrorDetail::NeedsRead { resource }),
            Access::Write => ("w", "ROLE_OPERATOR", ErrorDetail::NeedsWrite { resource }),
        };
        let the_role = |role: &str| {
            (
                format!("the role {role}"),
                ErrorDetail::NeedsRole {
                    role: role.to_owned(),
                },
            )
        };
        let (right, detail) = match subject {
            _ if subject.is_for_administrators() => the_role("ROLE_ADMIN"),
            _ if verb == Verb::Operate => the_role(role),
            Subject::Service { .. }
            | Subject::Configuration { .. }
            | Subject::Secrets { .. }
            | Subject::AiResource { .. } => (format!("the permission {action} on {subject}"), permission),
            Subject::Services(_) | Subject::Configurations(_) => (
                format!("the permission {action} on what it names in {subject}"),
                permission,
            ),
            _ => the_role(role),
        };
        self.reworded(format_args!("this call needs {right}"), detail)
    }

    pub(super) fn status(&self) -> StatusCode {
        if self.is_line_too_long {
            return StatusCode::URI_TOO_LONG;
        }
        StatusCode::from_u16(self.error.code.status()).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
    }

    pub(crate) fn into_response(self) -> Response<Body> {
        let status = self.status();
        // The arguments may repeat text of the request, as the message does.
        let is_short =
            |detail: &ErrorDetail| serde_json::to_vec(detail).is_ok_and(|json| json.len() <= MAX_DETAIL);
        let (code, detail) = (self.error.code, self.detail.map(|it| *it).filter(is_short));
        let error = ApiError {
            message: clipped(self.error.message),
            field: self.error.field.map(clipped),
            ..self.error
        };
        let mut response = Response::new(Body::from(
            serde_json::to_vec(&Detailed::new(error, detail)).unwrap_or_default(),
        ));
        *response.status_mut() = status;
        let headers = response.headers_mut();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        headers.extend(match code {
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
        let unconfirmed = error.unconfirmed.map(|_| ErrorDetail::NoLeader);
        Failure {
            detail: detail_of(&error.message).or(unconfirmed).map(Box::new),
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
            ..Failure::new(code, message).with(denial_detail(denial))
        }
    }
}

/// [`Failure::naming_right`] gives a caller without a right the detail that names it.
fn denial_detail(denial: Denial) -> Option<ErrorDetail> {
    Some(match denial {
        Denial::NoRight | Denial::Unavailable => return None,
        Denial::Delayed => ErrorDetail::LoginDelayed,
        Denial::NoUser => ErrorDetail::SignInRequired,
        Denial::Invalid | Denial::Forged => ErrorDetail::TokenInvalid,
        Denial::Expired => ErrorDetail::TokenExpired,
        Denial::Revoked => ErrorDetail::TokenRevoked,
        Denial::Network => ErrorDetail::TokenNetwork,
        Denial::NoAccount => ErrorDetail::AccountClosed,
    })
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
        Failure::new(ErrorCode::TooLarge, above).with(limit_detail(above))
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
            ..Failure::from(ApiError::invalid(field_of(param), rule)).with(violation_detail(&violation))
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
                return Failure::from(Denial::NoUser).reworded(error, ErrorDetail::NeedsOperatorToken);
            }
            NodeError::Denied(denial) | NodeError::NoOperator(denial) => return denial.into(),
            NodeError::AboveLimit(above) => {
                return Failure::new(ErrorCode::TooLarge, error).with(limit_detail(above));
            }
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
            | NodeError::StoreOutdated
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
            StoreError::SecretsBesideBridge => {
                Failure::from(write_failure(error)).with(ErrorDetail::SecretsAndBridge)
            }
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
            Refusal::Blank { name, ref value } => {
                // A value that is not blank is a reserved group.
                let detail = value.trim().is_empty().then_some(ErrorDetail::Required);
                Failure::new(ErrorCode::Invalid, refusal)
                    .with(detail)
                    .at(field_of(name))
            }
            Refusal::TooLong { name, max } => Failure::new(ErrorCode::Invalid, refusal)
                .with(ErrorDetail::TooLong { max })
                .at(field_of(name)),
            Refusal::Conflict => Failure::new(ErrorCode::Conflict, "the configuration has changed meanwhile"),
            refusal => {
                let detail = refusal_detail(&refusal);
                Failure::from(HttpFailure::from(refusal)).with(detail)
            }
        }
    }
}

impl From<UserError> for Failure {
    fn from(error: UserError) -> Self {
        match error {
            UserError::Illegal(param, rule) => {
                ApiError::invalid(field_of(param), format_args!("it must be {rule}"))
                    .because(user_rule_detail(param, rule))
                    .into()
            }
            UserError::Permission(PermissionError::Resource) => Failure::new(ErrorCode::Invalid, error)
                .at("resource")
                .with(ErrorDetail::form(
                    "prod:*:*, prod:DEFAULT_GROUP:naming/orders, prod:*:config/orders*",
                )),
            UserError::Store(cause @ StoreError::NoLeader(_)) => cause.into(),
            UserError::AboveLimit(above) => above.into(),
            error => {
                let detail = match &error {
                    UserError::Exists(key) => named(key).map(|(kind, name)| kind.exists(name)),
                    UserError::Missing(key) => named(key).map(|(kind, name)| kind.missing(name)),
                    UserError::LastAdministrator => Some(ErrorDetail::LastAdministrator),
                    _ => None,
                };
                Failure::from(HttpFailure::from(error)).with(detail)
            }
        }
    }
}

fn user_rule_detail(param: &str, rule: &str) -> Option<ErrorDetail> {
    match (param, rule) {
        (_, NAME_RULE) => Some(ErrorDetail::AccountName),
        (_, PASSWORD_RULE) => Some(ErrorDetail::ByteLength { min: 1, max: 72 }),
        (_, LDAP_GROUP_RULE) => Some(ErrorDetail::form("cn=shop,ou=groups,dc=example,dc=org")),
        ("networks", _) => Some(ErrorDetail::form("10.0.0.1, 10.0.0.0/8")),
        _ => None,
    }
}

fn named(key: &Key) -> Option<(ItemKind, String)> {
    Some(match key {
        Key::User(name) | Key::External(name) => (ItemKind::User, name.to_string()),
        Key::Machine(name) => (ItemKind::Token, name.to_string()),
        Key::Grant(it) => (
            ItemKind::Permission,
            format!("{} {} {}", it.role, it.resource, it.action),
        ),
        Key::GroupRole(it) => (ItemKind::GroupRole, format!("{} {}", it.group, it.role)),
        Key::TokenKeys | Key::Version => return None,
    })
}
