//! Decodes what a URL has responded to a poll, and finds out what is there if it is no sender.

use rollcall_api_types::site_polls::{ListsResponse, ListsUnready};
use rollcall_api_types::{ApiError, ErrorCode};
use rollcall_core::limits;

use crate::bucket::Bucket;
use crate::error::{MAX_POLL_KB, PollError};

/// Largest response, in bytes.
pub const MAX_RESPONSE_BYTES: usize = 32 << 20;

/// Who has polled, and for what.
#[derive(Default)]
pub struct PollContext<'a> {
    /// The polled namespace.
    pub namespace: &'a str,
    /// The token, which no error may repeat.
    pub token: Option<&'a str>,
    /// The cluster id with which this node would respond.
    pub cluster_id: String,
    /// The addresses of the other members. One that has not joined the store lacks the cluster's id.
    pub members: Vec<String>,
}

/// A valid response of another cluster.
#[derive(Debug)]
pub struct Response {
    /// The sender's cluster id, if all its members have the same.
    pub cluster_id: Option<String>,
    pub(crate) is_production: bool,
    pub(crate) is_drained: bool,
    pub(crate) lacks_majority: bool,
    /// Why the sender cannot vouch for its lists.
    pub(crate) unready: Option<ListsUnready>,
    /// The error repeats `unready`.
    pub(crate) buckets: Result<Vec<Bucket>, ListsUnready>,
    pub(crate) has_more: bool,
}

impl Response {
    /// Decodes a response with this HTTP status.
    ///
    /// # Errors
    /// It is a refusal, is not valid, or comes from this cluster.
    pub fn decode(status: u16, body: &[u8], context: &PollContext<'_>) -> Result<Self, PollError> {
        if status != 200 {
            return Err(refusal(status, body, context));
        }
        // The parser's message may quote the body.
        let response: ListsResponse =
            serde_json::from_slice(body).map_err(|error| match body.trim_ascii_start().first() {
                Some(b'<') => PollError::LoginPage(status),
                _ if error.is_data() => PollError::Malformed("a field is missing, or has the wrong type"),
                _ if error.is_eof() => PollError::Malformed("its JSON has an unexpected EOF"),
                _ => PollError::Malformed("it is not JSON"),
            })?;
        if response.cluster_id == context.cluster_id
            || response
                .node
                .as_ref()
                .is_some_and(|node| context.members.contains(node))
        {
            return Err(PollError::ThisCluster);
        }
        let buckets = match (response.unready, response.buckets) {
            (Some(reason), None) => Err(reason),
            (_, Some(buckets)) => Ok(buckets
                .into_iter()
                .map(Bucket::decode)
                .collect::<Result<Vec<_>, _>>()?),
            (None, None) => return Err(PollError::Malformed("it has no buckets")),
        };
        Ok(Response {
            cluster_id: response.node.is_none().then_some(response.cluster_id),
            is_production: response.production,
            is_drained: false,
            lacks_majority: false,
            unready: response.unready,
            buckets,
            has_more: response.more,
        })
    }

    /// The same response with what its headers say of a drain.
    #[must_use]
    pub fn with_drain_mark(self, is_drained: bool) -> Self {
        Response { is_drained, ..self }
    }

    /// The same response with what its headers say of the sender's majority.
    #[must_use]
    pub fn with_minority_mark(self, lacks_majority: bool) -> Self {
        Response {
            lacks_majority,
            ..self
        }
    }
}

fn refusal(status: u16, body: &[u8], context: &PollContext<'_>) -> PollError {
    let error = serde_json::from_slice::<ApiError>(body).ok();
    let Some(error) = error.filter(|error| error.code.status() == status) else {
        return match status {
            300..=399 => PollError::Redirect(status),
            403 | 413 if !body.starts_with(b"{") => PollError::Refused {
                status,
                message: format!(
                    "a proxy or firewall blocks the poll. It must allow bodies of {MAX_POLL_KB} KB, and show no login page"
                ),
            },
            401 | 407 if !body.starts_with(b"{") => PollError::LoginPage(status),
            429 | 500 | 502.. => PollError::Unavailable(status),
            _ => PollError::NotRollcall(status),
        };
    };
    let message = match context.token {
        Some(token) => error.message.replace(token, "***"),
        None => error.message,
    };
    let message = limits::clipped(&message).to_owned();
    match error.code {
        ErrorCode::Unauthenticated => PollError::Unauthenticated(message),
        ErrorCode::Forbidden => PollError::Forbidden(context.namespace.to_owned()),
        ErrorCode::NotFound => PollError::UnknownNamespace(context.namespace.to_owned()),
        ErrorCode::UnknownPath => PollError::OlderRollcall,
        _ => PollError::Refused { status, message },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_wrong_response_has_its_reason() {
        let context = PollContext {
            namespace: "prod",
            token: Some("s3cret"),
            cluster_id: "own".into(),
            members: vec!["e2:8848".into()],
        };
        for (status, body, expected) in [
            (302, "", PollError::Redirect(302)),
            (200, "\n<html>", PollError::LoginPage(200)),
            (404, "<html>", PollError::NotRollcall(404)),
            (502, "<html>", PollError::Unavailable(502)),
            (
                404,
                r#"{"code":"unknownPath","message":""}"#,
                PollError::OlderRollcall,
            ),
            (
                401,
                r#"{"code":"unauthenticated","message":"not s3cret"}"#,
                PollError::Unauthenticated("not ***".into()),
            ),
            (
                200,
                r#"{"clusterId":"own","production":false,"buckets":[]}"#,
                PollError::ThisCluster,
            ),
            (
                200,
                r#"{"clusterId":"x","node":"e2:8848","production":false,"unready":"new"}"#,
                PollError::ThisCluster,
            ),
            (
                200,
                r#"{"clusterId":"x","production":false}"#,
                PollError::Malformed("it has no buckets"),
            ),
        ] {
            assert_eq!(
                Response::decode(status, body.as_bytes(), &context).err(),
                Some(expected)
            );
        }
    }
}
