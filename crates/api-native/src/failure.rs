//! Turns the errors of the node and of its use cases into the native form.

use axum::body::Body;
use http::header::{CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use http::{HeaderValue, Response, StatusCode};
use rollcall_api::http::request::error::HttpError;
use rollcall_api::missing_right;
use rollcall_api::status_codes::clipped;
use rollcall_api_types::{ApiError, ErrorCode, ErrorDetail, ItemKind};
use rollcall_app::configs::refusal_detail;
use rollcall_app::request::value_errors::{limit_detail, violation_detail};
use rollcall_app::store::write_failure;
use rollcall_configs::refusal::Refusal;
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::users::Key;
use rollcall_core::{AboveLimit, Limit, Violation};
use rollcall_node::rights::{Denial, PermissionError};
use rollcall_node::{NodeError, Subject, Verb};
use rollcall_users::validation::{UserError, Wanted};

/// Largest detail in a response, in bytes. A larger one is left out.
const MAX_DETAIL: usize = 1024;

/// An [`ApiError`], and what the audit log and the metrics need to know of it. `?` makes one from the errors of the node and its use cases.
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
    /// The same failure, with another message and its detail.
    pub(super) fn reworded(mut self, message: impl ToString, detail: ErrorDetail) -> Self {
        self.error.message = message.to_string();
        self.error.detail = Some(detail.into());
        self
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
            ..ApiError::new(ErrorCode::Forbidden, message)
                .because(detail)
                .into()
        }
    }

    /// Lets the refusal of a caller without a right name the right that the call needs.
    pub(super) fn naming_right(self, verb: Verb, subject: Subject<'_>) -> Self {
        if self.denial != Some(Denial::NoRight) || self.names_right {
            return self;
        }
        let (right, detail) = missing_right::of(verb, subject);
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
        let is_short = |json: Vec<u8>| json.len() <= MAX_DETAIL;
        let error = ApiError {
            message: clipped(self.error.message),
            field: self.error.field.map(clipped),
            detail: (self.error.detail).filter(|it| serde_json::to_vec(it).is_ok_and(is_short)),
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
            ..ApiError::new(code, message).because(denial_detail(denial)).into()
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

impl From<HttpError> for Failure {
    fn from(error: HttpError) -> Self {
        let code = match error {
            HttpError::LongQuery(_) | HttpError::LargeBody(_) => ErrorCode::TooLarge,
            HttpError::Malformed(_) | HttpError::BrokenBody => ErrorCode::Invalid,
            HttpError::SlowBody(_) => ErrorCode::Timeout,
            HttpError::OverrideForbidden => ErrorCode::Forbidden,
            HttpError::Busy => ErrorCode::Unavailable,
            HttpError::Panic(_) => ErrorCode::Internal,
        };
        Failure {
            is_line_too_long: matches!(error, HttpError::LongQuery(_)),
            ..ApiError::new(code, error).into()
        }
    }
}

impl From<AboveLimit> for Failure {
    fn from(above: AboveLimit) -> Self {
        let error = ApiError::new(ErrorCode::TooLarge, above);
        error.because(limit_detail(above)).into()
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
            ..ApiError::invalid(field_of(param), rule)
                .because(violation_detail(&violation))
                .into()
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
            NodeError::NoOperator(Denial::NoUser) | NodeError::ForwardedOperator => {
                return Failure::from(Denial::NoUser).reworded(error, ErrorDetail::NeedsOperatorToken);
            }
            NodeError::Denied(denial) | NodeError::NoOperator(denial) => return denial.into(),
            NodeError::AboveLimit(above) => {
                return Failure::from(above).reworded(error, limit_detail(above));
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
            | NodeError::OlderMembers(_)
            | NodeError::NotStored(_) => ErrorCode::Unavailable,
            // Not `Unavailable`, which callers repeat.
            NodeError::OnlyInMemory(_) | NodeError::UnknownConnection | NodeError::NotNaming(_) => {
                ErrorCode::Internal
            }
        };
        ApiError::new(code, error).into()
    }
}

impl From<StoreError> for Failure {
    fn from(error: StoreError) -> Self {
        Failure::from(match error {
            StoreError::TooLarge { .. } => ApiError::new(ErrorCode::TooLarge, error),
            StoreError::SecretsBesideBridge => write_failure(error).because(ErrorDetail::SecretsAndBridge),
            _ => write_failure(error),
        })
    }
}

impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Self {
        let in_field = |name| ApiError::new(ErrorCode::Invalid, &refusal).at(field_of(name));
        let code = match refusal {
            Refusal::Name(violation) => return violation.into(),
            Refusal::AboveLimit(above) => return above.into(),
            Refusal::Store(error) => return error.into(),
            Refusal::Blank { name, ref value } => {
                // A value that is not blank is a reserved group.
                let detail = value.trim().is_empty().then_some(ErrorDetail::Required);
                return in_field(name).because(detail).into();
            }
            Refusal::TooLong { name, max } => {
                return in_field(name).because(ErrorDetail::TooLong { max }).into();
            }
            Refusal::Conflict => return ApiError::conflict("the configuration has changed meanwhile").into(),
            Refusal::NoText(_)
            | Refusal::TooManyTags(_)
            | Refusal::Tag(_)
            | Refusal::TwoAudiences
            | Refusal::Syntax { .. }
            | Refusal::Address(_) => ErrorCode::Invalid,
            Refusal::Rule(_) => ErrorCode::Forbidden,
            Refusal::Harm(ref harm) if harm.is_mistake() => ErrorCode::Invalid,
            Refusal::Harm(_) | Refusal::Bridged(_) | Refusal::RollingOut | Refusal::WithdrawnRollout => {
                ErrorCode::Conflict
            }
            Refusal::Secret(ref error) => match error.status() {
                StatusCode::BAD_REQUEST => ErrorCode::Invalid,
                StatusCode::FORBIDDEN => ErrorCode::Forbidden,
                StatusCode::NOT_FOUND => ErrorCode::NotFound,
                StatusCode::CONFLICT => ErrorCode::Conflict,
                _ => ErrorCode::Unavailable,
            },
            Refusal::NotImported | Refusal::Missing | Refusal::Upstream(_) => ErrorCode::Unavailable,
        };
        ApiError::new(code, &refusal)
            .because(refusal_detail(&refusal))
            .into()
    }
}

impl From<UserError> for Failure {
    fn from(error: UserError) -> Self {
        let invalid = ApiError::new(ErrorCode::Invalid, &error);
        Failure::from(match error {
            UserError::Store(cause @ StoreError::NoLeader(_)) => return cause.into(),
            UserError::AboveLimit(above) => return above.into(),
            UserError::Illegal(param, wanted) => {
                ApiError::invalid(field_of(param), format_args!("it must be {wanted}"))
                    .because(detail_of(wanted))
            }
            UserError::Permission(PermissionError::Resource) => invalid.at("resource").because(
                ErrorDetail::form("prod:*:*, prod:DEFAULT_GROUP:naming/orders, prod:*:config/orders*"),
            ),
            UserError::Permission(_) => invalid,
            UserError::Exists(ref key) => {
                ApiError::conflict(&error).because(named(key).map(|(kind, name)| kind.exists(name)))
            }
            UserError::Missing(ref key) => {
                ApiError::not_found(&error).because(named(key).map(|(kind, name)| kind.missing(name)))
            }
            UserError::OtherSpelling(_) => ApiError::not_found(error),
            UserError::LastAdministrator => ApiError::conflict(error).because(ErrorDetail::LastAdministrator),
            UserError::KeysAreSet => ApiError::conflict(error),
            UserError::Random | UserError::Store(_) => ApiError::unavailable(error),
        })
    }
}

fn detail_of(wanted: Wanted) -> Option<ErrorDetail> {
    Some(match wanted {
        Wanted::Name => ErrorDetail::AccountName,
        Wanted::Password => ErrorDetail::ByteLength { min: 1, max: 72 },
        Wanted::LdapGroup => ErrorDetail::form("cn=shop,ou=groups,dc=example,dc=org"),
        Wanted::Networks => ErrorDetail::form("10.0.0.1, 10.0.0.0/8"),
        Wanted::Other(_) => return None,
    })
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
