//! The answers for each error of the node: HTTP status and text, gRPC codes and message.

mod codes;
pub(crate) mod left_out;
mod of_ai;
mod of_configurations;
mod of_operators;
mod of_users;
mod unsupported_parameter;

use std::fmt;

use http::{HeaderValue, StatusCode};
use rollcall_core::limits::InstanceFault;
use rollcall_core::{AboveLimit, Limit, Violation};
use rollcall_node::MemberState;
use rollcall_node::error::NodeError;
use rollcall_node::rights::Denial;
use rollcall_wire::api_version::MissingText;
use rollcall_wire::grpc::lenient_json::BodyError;

pub use self::codes::Code;
pub use self::of_users::{NO_USER_IN_V3, status_of, text_in_v3};
pub use self::unsupported_parameter::UnsupportedParameter;
use crate::http::request::error::HttpError;

/// A failure over HTTP. Only v2 and v3 show the code.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HttpFailure {
    /// Status.
    pub status: StatusCode,
    /// Text.
    pub text: String,
    /// Form of the body.
    pub form: HttpForm,
    /// The code in the result of v2 and v3.
    pub code: Code,
    /// The limit that the request was above, if its refusal is not counted yet.
    pub uncounted: Option<Limit>,
    /// The reason, if the sender has no right.
    pub denial: Option<Denial>,
    /// A further header of the response.
    pub header: Option<Box<(&'static str, HeaderValue)>>,
}

/// The form of the body of an HTTP failure.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HttpForm {
    /// Plain text. In v2 and v3, a result object with the text as data.
    Text,
    /// Plain text. In v2 and v3, a result object with the text as message, and without data.
    Message,
    /// As [`HttpForm::Text`], but v1 has `caused: ` before the text and `;` behind it, as for most errors about
    /// configurations.
    Caused,
    /// Text without a content type. In v2 and v3, a result object with the text as data.
    State,
    /// Plain text in every version.
    Plain,
    /// Text without a content type in every version.
    Bare,
    /// A JSON object with time, status, message and path.
    Page,
}

/// A failure over gRPC.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GrpcFailure {
    /// True for a failure in the response type of the request, false for an `ErrorResponse`.
    pub is_typed: bool,
    /// `resultCode`.
    pub result_code: i32,
    /// `errorCode`.
    pub error_code: i32,
    /// `message`.
    pub message: String,
    /// The limit that the request was above, if its refusal is not counted yet.
    pub uncounted: Option<Limit>,
    /// The reason, if the sender has no right.
    pub denial: Option<Denial>,
}

/// The error code by which clients learn that a configuration does not exist. For all other requests, this code means that
/// the server does not serve now.
const MISSING: i32 = 300;

/// Cuts a long error text. Such a text repeats a value of the request.
pub fn clipped(mut text: String) -> String {
    const LONGEST: usize = 2 << 10;
    if text.len() > LONGEST {
        text.truncate(text.floor_char_boundary(LONGEST));
        text.push_str("...");
    }
    text
}

impl HttpFailure {
    /// A failure in this form.
    pub fn new(form: HttpForm, status: StatusCode, text: impl Into<String>) -> Self {
        HttpFailure {
            status,
            text: clipped(text.into()),
            form,
            code: Code::SERVER,
            uncounted: None,
            denial: None,
            header: None,
        }
    }

    /// A failure in plain text.
    pub fn text(status: StatusCode, text: impl Into<String>) -> Self {
        Self::new(HttpForm::Text, status, text)
    }

    /// A failure as an error page.
    pub fn page(status: StatusCode, text: impl Into<String>) -> Self {
        Self::new(HttpForm::Page, status, text)
    }

    /// A failure with status 500, as Nacos reports exceptions.
    pub fn caused(cause: impl fmt::Display) -> Self {
        Self::text(StatusCode::INTERNAL_SERVER_ERROR, format!("caused: {cause};"))
    }

    /// A failure for an illegal argument.
    pub fn invalid(text: impl Into<String>) -> Self {
        Self::text(StatusCode::BAD_REQUEST, text).with(Code::INVALID)
    }

    /// The requested object does not exist.
    pub fn not_found(text: impl Into<String>) -> Self {
        Self::text(StatusCode::NOT_FOUND, text)
    }

    /// The same failure with this code.
    pub fn with(self, code: Code) -> Self {
        HttpFailure { code, ..self }
    }

    /// A required parameter is absent or blank. `kind` is the name of its type.
    pub fn missing(missing_text: MissingText, param: &str, kind: &str) -> Self {
        let text = match missing_text {
            MissingText::Param => format!("Param '{param}' is required."),
            MissingText::Parameter => format!("Parameter '{param}' is missing"),
            MissingText::Form => format!("Required parameter '{param}' type {kind} is not present"),
            MissingText::Argument => {
                format!(
                    "Required request parameter '{param}' for method parameter type {kind} is not present"
                )
            }
        };
        Self::text(StatusCode::BAD_REQUEST, text).with(Code::MISSING)
    }

    /// A required parameter is absent, in the form of logins and of consoles of v1.
    pub fn not_present(name: &str) -> Self {
        Self::caused(format!(
            "Required request parameter &#39;{name}&#39; for method parameter type String is not present"
        ))
    }

    /// The node does not serve this request in its present state. Nacos 2.5.1 also has no blank before `now`.
    pub(crate) fn not_serving(state: impl fmt::Display) -> Self {
        let text = format!("server is {state}now, please try again later!");
        Self::new(HttpForm::State, StatusCode::SERVICE_UNAVAILABLE, text)
    }

    /// A failure for a text instead of a number, as in Nacos.
    pub fn no_number(value: &str) -> Self {
        Self::text(StatusCode::BAD_REQUEST, format!("For input string: \"{value}\""))
    }

    /// A failure for a value of the wrong type. `wanted` says what the parameter must be.
    pub fn unfit(param: &str, value: &str, wanted: &str) -> Self {
        Self::invalid(format!(
            "Param '{param}' is illegal, it must be {wanted}, not {value:?}."
        ))
    }

    /// A failure for metadata in a wrong form.
    pub fn no_metadata(text: &str) -> Self {
        let text = format!("metadata format incorrect:{text}");
        Self::text(StatusCode::BAD_REQUEST, text).with(Code::METADATA)
    }
}

impl GrpcFailure {
    /// An `ErrorResponse`.
    pub fn error(result_code: i32, error_code: i32, message: impl Into<String>) -> Self {
        GrpcFailure {
            is_typed: false,
            result_code,
            error_code,
            message: clipped(message.into()),
            uncounted: None,
            denial: None,
        }
    }

    /// The same failure in the response type of the request.
    pub fn typed(self) -> Self {
        GrpcFailure {
            is_typed: true,
            ..self
        }
    }

    /// A handler refuses an argument.
    pub fn invalid(message: impl Into<String>) -> Self {
        Self::error(400, 400, message)
    }

    /// The connection is not set up.
    pub fn unregistered() -> Self {
        Self::from(&NodeError::UnknownConnection)
    }

    /// The type of the request has no handler.
    pub fn no_handler(type_name: &str) -> Self {
        match left_out::message(type_name) {
            Some(message) => Self::error(500, 501, message).typed(),
            None => Self::error(500, 302, "RequestHandler Not Found"),
        }
    }

    /// The type of the request is for members only.
    pub fn forbidden(type_name: &str) -> Self {
        Self::error(500, 502, format!(" invoke {type_name} from sdk is forbidden"))
    }

    /// There is no such configuration. Clients then delete the copies on their disks, so say this only when it is true.
    pub fn no_configuration() -> Self {
        Self::error(500, MISSING, "config data not exist").typed()
    }

    /// The same failure for a request about a configuration. Never says that the configuration does not exist.
    pub fn about_configuration(self) -> Self {
        let error_code = match self.error_code {
            MISSING => 503,
            code => code,
        };
        GrpcFailure { error_code, ..self }
    }

    /// The same failure for a health check. Python and Go clients take all codes from 300 to 399 for a server that starts. They
    /// would stay on a connection that is not set up, and never hear of a change again.
    pub fn of_health_check(self) -> Self {
        let error_code = match self.error_code {
            300..400 => 500,
            code => code,
        };
        GrpcFailure { error_code, ..self }
    }

    /// The body cannot be read.
    pub fn undecodable() -> Self {
        Self::error(500, 502, "errCode: 101, errMsg: Nacos deserialize failed.  ")
    }

    /// A field of the body has the wrong type. `text` names the field. Nacos only says the first part.
    pub fn wrong_field(text: &str) -> Self {
        let failure = Self::undecodable();
        Self::error(failure.result_code, failure.error_code, failure.message + text)
    }

    /// The body is the JSON value `null`.
    pub fn null_body() -> Self {
        Self::error(500, 502, "Invalid request")
    }
}

impl From<&NodeError> for HttpFailure {
    fn from(error: &NodeError) -> Self {
        let text = error.to_string();
        match error {
            NodeError::Param(Violation::Blank { .. }) => Self::invalid(text),
            NodeError::Param(violation) => HttpFailure {
                uncounted: violation.limit(),
                ..Self::new(HttpForm::Bare, StatusCode::BAD_REQUEST, format!("{text}\r\n"))
            },
            NodeError::Instance(InstanceFault::Weight) => {
                Self::text(StatusCode::BAD_REQUEST, text).with(Code::WEIGHT)
            }
            NodeError::Instance(_) | NodeError::ServiceNotFound { .. } => {
                Self::text(StatusCode::BAD_REQUEST, text).with(Code::INSTANCE)
            }
            NodeError::ServiceExists(_) => {
                Self::text(StatusCode::BAD_REQUEST, text).with(Code::SERVICE_EXISTS)
            }
            NodeError::NoService(_) => Self::text(StatusCode::BAD_REQUEST, text).with(Code::NO_SERVICE),
            NodeError::ServiceNotEmpty(_) => {
                Self::text(StatusCode::BAD_REQUEST, text).with(Code::SERVICE_NOT_EMPTY)
            }
            NodeError::Page(_) | NodeError::AboveLimit(_) => Self::invalid(text),
            NodeError::ClusterEmpty { .. } | NodeError::InstanceNotFound => {
                Self::not_found(text).with(Code::NOT_FOUND)
            }
            NodeError::BadPattern(_) | NodeError::WrongKind { .. } => {
                Self::text(StatusCode::BAD_REQUEST, text)
            }
            NodeError::TooManyPatterns | NodeError::TooManyConnections => {
                Self::text(StatusCode::SERVICE_UNAVAILABLE, text)
            }
            NodeError::NotReady => Self::not_serving(MemberState::Starting),
            NodeError::Leaving => Self::not_serving(MemberState::Down),
            NodeError::Overridden(status) => Self::not_serving(status.name()),
            NodeError::Unlisted => Self::not_serving(MemberState::Isolated),
            NodeError::StoreOutdated => Self::not_serving("OUTDATED"),
            NodeError::Overloaded => Self::not_serving("BUSY"),
            NodeError::Full | NodeError::Uninformed | NodeError::Awaits(_) | NodeError::CutOff => {
                Self::new(HttpForm::State, StatusCode::SERVICE_UNAVAILABLE, text)
            }
            NodeError::Limited(status) => {
                let status = StatusCode::from_u16(*status).unwrap_or(StatusCode::SERVICE_UNAVAILABLE);
                Self::new(HttpForm::Bare, status, text)
            }
            NodeError::OverLimit(_) | NodeError::Outdated { .. } => {
                Self::text(StatusCode::SERVICE_UNAVAILABLE, text)
            }
            NodeError::Denied(denial) => HttpFailure {
                denial: Some(*denial),
                ..Self::page(status_of(*denial), text)
            },
            NodeError::NoOperator(_) | NodeError::ForwardedOperator => {
                Self::text(StatusCode::FORBIDDEN, text).with(Code::DENIED)
            }
            NodeError::NotStored(_) | NodeError::OlderMembers(_) => Self::caused(text),
            NodeError::OnlyInMemory(_) | NodeError::UnknownConnection | NodeError::NotNaming(_) => {
                Self::text(StatusCode::INTERNAL_SERVER_ERROR, text)
            }
        }
    }
}

impl From<HttpError> for HttpFailure {
    fn from(error: HttpError) -> Self {
        let text = error.to_string();
        match error {
            HttpError::LongQuery(_) => Self::text(StatusCode::URI_TOO_LONG, text),
            HttpError::Malformed(_) => Self::invalid(text),
            HttpError::LargeBody(_) => Self::text(StatusCode::PAYLOAD_TOO_LARGE, text),
            HttpError::BrokenBody => Self::text(StatusCode::BAD_REQUEST, text),
            HttpError::SlowBody(_) => Self::text(StatusCode::REQUEST_TIMEOUT, text),
            HttpError::OverrideForbidden => Self::text(StatusCode::FORBIDDEN, text).with(Code::DENIED),
            HttpError::Busy => NodeError::Overloaded.into(),
            HttpError::Panic(_) => Self::caused(text),
        }
    }
}

impl From<Violation> for HttpFailure {
    fn from(violation: Violation) -> Self {
        Self::from(&NodeError::Param(violation))
    }
}

impl From<&NodeError> for GrpcFailure {
    fn from(error: &NodeError) -> Self {
        let text = error.to_string();
        match error {
            // Nacos finds these two only after its check of the parameters.
            NodeError::Param(Violation::Blank {
                param: "serviceName" | "groupName",
            }) => Self::error(500, 500, text),
            NodeError::Param(violation) => GrpcFailure {
                uncounted: violation.limit(),
                ..Self::error(500, 400, format!("Param check invalid:{text}")).typed()
            },
            NodeError::Instance(_) | NodeError::AboveLimit(_) => Self::error(400, 400, text),
            NodeError::UnknownConnection => Self::error(500, 301, text),
            NodeError::NotNaming(_) => Self::error(-401, -401, text),
            NodeError::ServiceNotFound { .. }
            | NodeError::ServiceExists(_)
            | NodeError::NoService(_)
            | NodeError::ServiceNotEmpty(_) => Self::error(400, 400, text),
            NodeError::ClusterEmpty { .. } | NodeError::InstanceNotFound => Self::error(404, 404, text),
            NodeError::BadPattern(_) | NodeError::WrongKind { .. } => Self::error(400, 400, text),
            NodeError::TooManyPatterns => Self::error(500, 50310, text).typed(),
            NodeError::TooManyConnections => Self::error(500, 503, text),
            NodeError::NotReady => Self::error(500, 300, "Server is starting,please try later."),
            NodeError::Leaving => Self::error(500, 300, "Server is down,please try later."),
            NodeError::Overridden(status) => {
                let text = format!(
                    "Server is {},please try later.",
                    status.name().to_ascii_lowercase()
                );
                Self::error(500, 300, text)
            }
            NodeError::Unlisted => Self::error(500, 300, "Server is isolated,please try another one."),
            NodeError::StoreOutdated => Self::error(500, 300, text),
            NodeError::Overloaded => Self::error(500, 300, "Server is busy,please try another one."),
            NodeError::Full | NodeError::Uninformed | NodeError::Awaits(_) | NodeError::CutOff => {
                Self::error(500, 300, text)
            }
            NodeError::OverLimit(_) | NodeError::Outdated { .. } | NodeError::Denied(Denial::Unavailable) => {
                Self::error(503, 503, text)
            }
            NodeError::Denied(denial) => GrpcFailure {
                denial: Some(*denial),
                ..Self::error(500, 403, text).typed()
            },
            NodeError::NoOperator(_) | NodeError::ForwardedOperator => Self::error(403, 403, text),
            // `Limited` happens only over HTTP.
            NodeError::NotStored(_)
            | NodeError::OlderMembers(_)
            | NodeError::OnlyInMemory(_)
            | NodeError::Page(_)
            | NodeError::Limited(_) => Self::error(500, 500, text),
        }
    }
}

impl From<AboveLimit> for GrpcFailure {
    fn from(above: AboveLimit) -> Self {
        Self::from(&NodeError::AboveLimit(above))
    }
}

impl From<AboveLimit> for HttpFailure {
    fn from(above: AboveLimit) -> Self {
        Self::from(&NodeError::AboveLimit(above))
    }
}

impl From<NodeError> for GrpcFailure {
    fn from(error: NodeError) -> Self {
        Self::from(&error)
    }
}

impl From<NodeError> for HttpFailure {
    fn from(error: NodeError) -> Self {
        Self::from(&error)
    }
}

impl From<Violation> for GrpcFailure {
    fn from(violation: Violation) -> Self {
        Self::from(&NodeError::Param(violation))
    }
}

impl From<BodyError> for GrpcFailure {
    fn from(error: BodyError) -> Self {
        match error {
            BodyError::Null => GrpcFailure::null_body(),
            BodyError::WrongField(field) => GrpcFailure::wrong_field(&field),
            BodyError::Undecodable => GrpcFailure::undecodable(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_broken_rule_is_typed_over_grpc_and_bare_text_over_http() {
        let error = NodeError::Param(Violation::Port);
        let grpc = GrpcFailure::from(&error);
        assert_eq!(
            (grpc.is_typed, grpc.result_code, grpc.error_code),
            (true, 500, 400)
        );
        assert!(
            grpc.message
                .starts_with("Param check invalid:Param 'port' is illegal")
        );
        let http = HttpFailure::from(&error);
        assert_eq!((http.status.as_u16(), http.form), (400, HttpForm::Bare));
        assert!(http.text.ends_with("65535.\r\n"));
    }

    #[test]
    fn a_node_that_is_not_ready_tells_clients_to_come_back() {
        let grpc = GrpcFailure::from(&NodeError::NotReady);
        assert_eq!((grpc.is_typed, grpc.error_code), (false, 300));
        let http = HttpFailure::from(&NodeError::NotReady);
        assert_eq!(http.status, StatusCode::SERVICE_UNAVAILABLE);
        assert_eq!(http.text, "server is STARTINGnow, please try again later!");
    }

    #[test]
    fn a_node_that_leaves_does_not_say_that_it_starts() {
        let grpc = GrpcFailure::from(&NodeError::Leaving);
        assert_eq!(grpc.error_code, 300);
        assert_eq!(grpc.message, "Server is down,please try later.");
        let http = HttpFailure::from(&NodeError::Leaving);
        assert_eq!(http.status, StatusCode::SERVICE_UNAVAILABLE);
        assert_eq!(http.text, "server is DOWNnow, please try again later!");
    }

    #[test]
    fn an_unknown_connection_gets_the_code_on_which_clients_register_again() {
        assert_eq!(
            GrpcFailure::from(&NodeError::UnknownConnection),
            GrpcFailure::unregistered()
        );
        assert_eq!(GrpcFailure::unregistered().error_code, 301);
    }

    #[test]
    fn a_missing_parameter_reads_as_the_kind_of_call_has_it() {
        for (missing_text, text) in [
            (MissingText::Param, "Param 'ip' is required."),
            (MissingText::Parameter, "Parameter 'ip' is missing"),
            (
                MissingText::Form,
                "Required parameter 'ip' type String is not present",
            ),
            (
                MissingText::Argument,
                "Required request parameter 'ip' for method parameter type String is not present",
            ),
        ] {
            let failure = HttpFailure::missing(missing_text, "ip", "String");
            assert_eq!((failure.text.as_str(), failure.code), (text, Code::MISSING));
        }
    }

    #[test]
    fn later_generations_get_a_code_for_each_reason() {
        for (error, number) in [
            (NodeError::Instance(InstanceFault::Weight), 21001),
            (NodeError::Instance(InstanceFault::BeatTimes), 21004),
            (NodeError::InstanceNotFound, 20004),
            (NodeError::Page(-1), 20002),
            (NodeError::NotReady, 30000),
        ] {
            assert_eq!(HttpFailure::from(&error).code.number, number, "{error}");
        }
        let node = HttpFailure::from(&NodeError::NotReady);
        assert_eq!(node.form, HttpForm::State);
    }

    #[test]
    fn missing_rows_are_not_found() {
        assert_eq!(
            HttpFailure::from(&NodeError::InstanceNotFound).status,
            StatusCode::NOT_FOUND
        );
        assert_eq!(
            HttpFailure::from(&NodeError::NotStored("x".into())).status,
            StatusCode::INTERNAL_SERVER_ERROR
        );
    }
}
