//! The body of every response that is no success.

#[cfg(test)]
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::error_detail::ErrorDetail;
use crate::names::Name;
use crate::scalars::U64;

/// Why a request has failed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, thiserror::Error)]
#[cfg_attr(test, derive(JsonSchema))]
#[error("{message}")]
#[serde(rename_all = "camelCase")]
pub struct ApiError {
    /// The kind of failure, for programs.
    pub code: ErrorCode,
    /// What is wrong, for people. It may repeat text of the request.
    pub message: String,
    /// The parameter, or the path of the field in the body, that is wrong.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub field: Option<String>,
    /// Of a set of several files: the one that the error is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<Box<Name>>,
    /// With a conflict of versions: the present version, or 0 if the thing does not exist.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub current_version: Option<U64>,
    /// True when the store has not answered in time, so a write may still take effect. Its absence rules nothing out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unconfirmed: Option<bool>,
    /// What the English message says, as a code with arguments. Rare mistakes have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<Box<ErrorDetail>>,
}

/// The kind of a failure. Each has one HTTP status.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum ErrorCode {
    /// 400: the request breaks a rule.
    Invalid,
    /// 401: the caller has shown no credentials, or wrong or expired ones.
    Unauthenticated,
    /// 403: the caller lacks the right that the message names.
    Forbidden,
    /// 403: a caller without a session may change nothing from this page, or do nothing under this host name, unless the setting
    /// `allowed_origins` has the origin of the page.
    OriginNotAllowed,
    /// 404: the thing that the request names does not exist.
    NotFound,
    /// 404: this node has no such path. It may be of an older version.
    UnknownPath,
    /// 405: the path does not have this method.
    MethodNotAllowed,
    /// 408: the body of the request has not arrived in time.
    Timeout,
    /// 409: the thing exists already, is in use, or has changed since the caller read it.
    Conflict,
    /// 413: the request, or a value in it, is above a limit. 414 if it is the request line.
    TooLarge,
    /// 429: too many wrong passwords have come from this address. Try again later.
    TooManyLogins,
    /// 503: the node cannot serve the request now. Try again, also at another node.
    Unavailable,
    /// 500: a fault of the node. Programs take codes that they do not know for this one.
    #[serde(other)]
    Internal,
}

impl ErrorCode {
    /// The HTTP status.
    pub fn status(self) -> u16 {
        match self {
            ErrorCode::Invalid => 400,
            ErrorCode::Unauthenticated => 401,
            ErrorCode::Forbidden | ErrorCode::OriginNotAllowed => 403,
            ErrorCode::NotFound | ErrorCode::UnknownPath => 404,
            ErrorCode::MethodNotAllowed => 405,
            ErrorCode::Timeout => 408,
            ErrorCode::Conflict => 409,
            ErrorCode::TooLarge => 413,
            ErrorCode::TooManyLogins => 429,
            ErrorCode::Internal => 500,
            ErrorCode::Unavailable => 503,
        }
    }
}

impl ApiError {
    /// An error that is about no single field.
    pub fn new(code: ErrorCode, message: impl ToString) -> Self {
        ApiError {
            code,
            message: message.to_string(),
            field: None,
            file: None,
            current_version: None,
            unconfirmed: None,
            detail: None,
        }
    }

    /// 400: `field` breaks `rule`. The message names both.
    pub fn invalid(field: &str, rule: impl std::fmt::Display) -> Self {
        ApiError::new(ErrorCode::Invalid, format_args!("{field}: {rule}")).at(field)
    }

    /// 404.
    pub fn not_found(message: impl ToString) -> Self {
        ApiError::new(ErrorCode::NotFound, message)
    }

    /// 409.
    pub fn conflict(message: impl ToString) -> Self {
        ApiError::new(ErrorCode::Conflict, message)
    }

    /// 503.
    pub fn unavailable(message: impl ToString) -> Self {
        ApiError::new(ErrorCode::Unavailable, message)
    }

    /// The same error, with the detail that says what its message says.
    #[must_use]
    pub fn because(self, detail: impl Into<Option<ErrorDetail>>) -> Self {
        ApiError {
            detail: detail.into().map(Box::new),
            ..self
        }
    }

    /// The same error, about this field.
    #[must_use]
    pub fn at(self, field: &str) -> Self {
        ApiError {
            field: Some(field.to_owned()),
            ..self
        }
    }
}
