//! The answers for errors about MCP servers and agents. Over gRPC, the HTTP status is the error code.

use http::StatusCode;
use rollcall_ai::{AiKind, SpecError};
use rollcall_app::ai::error::AiError;

use super::{Code, GrpcFailure, HttpFailure};

impl From<AiError> for HttpFailure {
    fn from(error: AiError) -> Self {
        let missing = |number, message| (StatusCode::NOT_FOUND, Code::new(number, message));
        let (status, code) = match &error {
            AiError::Configuration(refusal) => return refusal.into(),
            AiError::Node(error) => return error.into(),
            AiError::Spec(SpecError::Missing(_)) => (StatusCode::BAD_REQUEST, Code::MISSING),
            AiError::Spec(SpecError::Invalid(..)) => (StatusCode::BAD_REQUEST, Code::INVALID),
            AiError::NotFound(AiKind::Mcp, _) => missing(50000, "MCP server not found"),
            AiError::NoVersion(AiKind::Mcp, ..) => missing(50001, "MCP server version not found"),
            AiError::NoService(_) => missing(50003, "MCP server ref endpoint service not found"),
            AiError::NotFound(AiKind::Agent, _) => missing(50100, "Agent not found"),
            AiError::NoVersion(AiKind::Agent, ..) => missing(50101, "Agent version not found"),
            AiError::Exists(..) | AiError::VersionExists(..) | AiError::Collision(_) => {
                (StatusCode::CONFLICT, Code::CONFLICT)
            }
            AiError::Unreadable(..) => (StatusCode::INTERNAL_SERVER_ERROR, Code::SERVER),
        };
        Self::text(status, error.to_string()).with(code)
    }
}

impl From<AiError> for GrpcFailure {
    fn from(error: AiError) -> Self {
        let HttpFailure {
            status,
            text,
            uncounted,
            denial,
            ..
        } = error.into();
        GrpcFailure {
            uncounted,
            denial,
            ..Self::error(500, status.as_u16().into(), text.trim_end()).typed()
        }
    }
}

impl From<SpecError> for HttpFailure {
    fn from(error: SpecError) -> Self {
        AiError::from(error).into()
    }
}

impl From<SpecError> for GrpcFailure {
    fn from(error: SpecError) -> Self {
        AiError::from(error).into()
    }
}
