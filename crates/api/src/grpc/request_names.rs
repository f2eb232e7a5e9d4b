//! The names of a request and of its response, also for the types that the released [`RequestType`] cannot have.

use rollcall_wire::grpc::payload::RequestType;

/// A type of request that is served beside those of [`RequestType`].
pub(super) const PROMPT_QUERY: &str = "QueryPromptRequest";

#[derive(Clone, Copy)]
pub(super) struct RequestNames {
    /// The type in metrics and in the access log.
    pub(super) request: &'static str,
    /// The module in metrics.
    pub(super) module: &'static str,
    pub(super) response: &'static str,
}

impl RequestNames {
    /// `type_name` is the name that the client has sent.
    #[inline]
    pub(super) fn of(request_type: RequestType, type_name: &str) -> Self {
        let known = RequestNames {
            request: request_type.name(),
            module: request_type.module(),
            response: request_type.answer_type(),
        };
        match (request_type, type_name) {
            (RequestType::Unknown, PROMPT_QUERY) => RequestNames {
                request: PROMPT_QUERY,
                module: "ai",
                response: "QueryPromptResponse",
            },
            // After an `ErrorResponse` the Java SDK gives up the connection, and with it the calls for other features.
            (RequestType::Unknown, "LockOperationRequest") => RequestNames {
                response: "LockOperationResponse",
                ..known
            },
            _ => known,
        }
    }
}
