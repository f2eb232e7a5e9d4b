//! Decodes the bodies of requests, and encodes those of responses.

use std::time::Duration;

use axum::body::Body;
use bytes::Bytes;
use futures_util::stream::{self, BoxStream, Stream, StreamExt};
use http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use http::{HeaderValue, Response, StatusCode};
use rollcall_api_types::endpoint::{Data, Payload};
use rollcall_api_types::{
    ApiError, ErrorCode, ErrorDetail, EventStream, Json, JsonLines, Nothing, ValueError, Zip,
};

use crate::failure::Failure;

/// Longest silence of a stream of events. Proxies close idle connections, and readers notice a dead one.
const HEARTBEAT: Duration = Duration::from_secs(15);

/// A kind of body that a request may have.
pub trait Incoming: Payload {
    /// What the handler gets.
    type Value: Send + Sync;
    /// True for a body that may be as large as an import.
    const IS_FILE: bool = false;

    /// Reads the body.
    ///
    /// # Errors
    /// 400 with the field that is wrong.
    fn decode(body: Bytes) -> Result<Self::Value, ApiError>;
}

/// A kind of body that a response may have.
pub trait Outgoing: Payload {
    /// What the handler returns.
    type Value: Send;

    /// Makes the response.
    ///
    /// # Errors
    /// 500 for a value that JSON cannot express.
    fn encode(value: Self::Value) -> Result<Response<Body>, Failure>;
}

impl Incoming for Nothing {
    type Value = ();

    /// A parameter in the body, such as `dryRun`, must not be dropped.
    fn decode(body: Bytes) -> Result<(), ApiError> {
        match body.trim_ascii() {
            b"" | b"{}" | b"null" => Ok(()),
            _ => Err(ApiError::new(
                ErrorCode::Invalid,
                "this call takes no body; put its parameters into the query",
            )),
        }
    }
}

impl Incoming for Zip {
    type Value = Bytes;
    const IS_FILE: bool = true;

    /// A reader of zip files would find the file within a multipart form, and the other fields would be dropped.
    fn decode(body: Bytes) -> Result<Bytes, ApiError> {
        match body.starts_with(b"--") {
            true => Err(ApiError::new(
                ErrorCode::Invalid,
                "the body is a form; send the zip file itself, and put the parameters into the query",
            )),
            false => Ok(body),
        }
    }
}

impl<T: Data> Incoming for Json<T> {
    type Value = T;

    /// Ignores `Content-Type`, because `curl -d` sends that of a form. No body counts as `{}`.
    fn decode(body: Bytes) -> Result<T, ApiError> {
        let mut reader = serde_json::Deserializer::from_slice(json_text(&body)?);
        let value = serde_path_to_error::deserialize(&mut reader)
            .map_err(|error| wrong_body(&error.path().to_string(), error.inner()))?;
        reader.end().map_err(|error| wrong_body(".", &error))?;
        Ok(value)
    }
}

fn json_text(body: &[u8]) -> Result<&[u8], ApiError> {
    match body {
        [] => Ok(b"{}"),
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => Err(ApiError::new(
            ErrorCode::Invalid,
            "the body is UTF-16; send UTF-8",
        )),
        [0xef, 0xbb, 0xbf, text @ ..] | text => Ok(text),
    }
}

/// `path` is `.` for the whole document.
fn wrong_body(path: &str, error: &serde_json::Error) -> ApiError {
    if !error.is_data() {
        return ApiError::new(ErrorCode::Invalid, format_args!("the body is no JSON: {error}"));
    }
    let text = error.to_string();
    let rule = text
        .rsplit_once(" at line ")
        .map_or(text.as_str(), |(rule, _)| rule);
    let absent = rule
        .strip_prefix("missing field `")
        .and_then(|rest| rest.strip_suffix('`'));
    let lacking =
        |field: &str| ApiError::invalid(field, "the body must have it").because(ErrorDetail::Required);
    match (path, absent) {
        (".", Some(name)) => lacking(name),
        (_, Some(name)) => lacking(&format!("{path}.{name}")),
        (".", None) => ApiError::new(ErrorCode::Invalid, format_args!("the body is wrong: {rule}")),
        (_, None) => ApiError::invalid(path, rule).because(value_detail(rule)),
    }
}

/// The detail for the error of serde about one field. Serde keeps only the text of the error of a value.
fn value_detail(rule: &str) -> Option<ErrorDetail> {
    match rule == ValueError::Span.to_string() {
        true => Some(ErrorDetail::form("90s, 10m, 2h, 7d")),
        false => (!rule.starts_with("unknown field")).then_some(ErrorDetail::Malformed),
    }
}

fn response<P: Payload>(body: Body) -> Response<Body> {
    let mut response = Response::new(body);
    match P::CONTENT {
        Some(content) => drop(
            response
                .headers_mut()
                .insert(CONTENT_TYPE, HeaderValue::from_static(content.media_type)),
        ),
        None => *response.status_mut() = StatusCode::NO_CONTENT,
    }
    response
}

impl Outgoing for Nothing {
    type Value = ();

    fn encode((): ()) -> Result<Response<Body>, Failure> {
        Ok(response::<Self>(Body::empty()))
    }
}

impl<T: Data> Outgoing for Json<T> {
    type Value = T;

    fn encode(value: T) -> Result<Response<Body>, Failure> {
        let json = serde_json::to_vec(&value).map_err(|error| ApiError::new(ErrorCode::Internal, error))?;
        Ok(json_response::<T>(json.into()))
    }
}

/// The response with a `T` in JSON.
pub(super) fn json_response<T: Data>(json: Body) -> Response<Body> {
    response::<Json<T>>(json)
}

/// A file that is made while the caller reads it.
pub struct Download {
    /// The name under which a browser saves it.
    pub file_name: String,
    /// The bytes.
    pub body: Body,
}

impl Download {
    fn into_response<P: Payload>(self) -> Response<Body> {
        let plain = |c: char| {
            if c.is_ascii_alphanumeric() || ".-".contains(c) {
                c
            } else {
                '_'
            }
        };
        let name: String = self.file_name.chars().map(plain).collect();
        let disposition = HeaderValue::try_from(format!("attachment; filename=\"{name}\""));
        let mut response = response::<P>(self.body);
        response
            .headers_mut()
            .extend(disposition.map(|value| (CONTENT_DISPOSITION, value)));
        response
    }
}

impl Outgoing for Zip {
    type Value = Download;

    fn encode(file: Download) -> Result<Response<Body>, Failure> {
        Ok(file.into_response::<Self>())
    }
}

impl Outgoing for JsonLines {
    type Value = Download;

    fn encode(file: Download) -> Result<Response<Body>, Failure> {
        Ok(file.into_response::<Self>())
    }
}

/// One server-sent event.
pub struct ServerEvent {
    /// What the reader sends as `Last-Event-ID` to go on after this event. One line.
    pub id: Option<String>,
    /// The type of the event; `None` for `message`.
    pub name: Option<&'static str>,
    /// The data, in JSON. One line.
    pub json: String,
}

impl ServerEvent {
    fn text(&self) -> String {
        let id = self.id.as_ref().map(|id| ["id: ", id, "\n"]);
        let name = self.name.map(|name| ["event: ", name, "\n"]);
        let data = ["data: ", &self.json, "\n\n"];
        [id.unwrap_or_default(), name.unwrap_or_default(), data]
            .as_flattened()
            .concat()
    }
}

/// A stream of server-sent events. It is polled only while the reader takes data, and dropped when the reader goes.
pub struct Events(BoxStream<'static, ServerEvent>);

impl Events {
    /// Sends these events, and a comment as a heartbeat in each pause.
    pub fn new(events: impl Stream<Item = ServerEvent> + Send + 'static) -> Self {
        Events(events.boxed())
    }
}

impl<T: Data> Outgoing for EventStream<T> {
    type Value = Events;

    fn encode(Events(events): Events) -> Result<Response<Body>, Failure> {
        const COMMENT: &str = ":\n\n";
        let texts = stream::unfold(events, |mut events| async move {
            let text = match tokio::time::timeout(HEARTBEAT, events.next()).await {
                Ok(event) => event?.text(),
                Err(_) => COMMENT.to_owned(),
            };
            Some((text, events))
        });
        // Some proxies hold back the head until the body begins.
        let texts = stream::iter([COMMENT.to_owned()]).chain(texts);
        let mut response = response::<Self>(Body::from_stream(texts.map(Ok::<_, !>)));
        response
            .headers_mut()
            .insert("x-accel-buffering", HeaderValue::from_static("no"));
        Ok(response)
    }
}

#[cfg(test)]
mod tests {
    use http_body_util::BodyExt;
    use rollcall_api_types::administration::{NewMachineToken, SwitchValue};

    use super::*;

    #[test]
    fn a_wrong_body_names_its_field() {
        for (body, field, text) in [
            (&b""[..], Some("roles"), "roles: the body must have it"),
            (br#"{"roles":["a",1]}"#, Some("roles[1]"), "expected a string"),
            (br#"{"roles":[],"life":"1w"}"#, Some("life"), "such as 90s"),
            (br#"{"roles":[],"lief":"1s"}"#, Some("lief"), "unknown field"),
            (
                br#"{"roles":[]} x"#,
                None,
                "no JSON: trailing characters at line 1",
            ),
            (b"\xff\xfe{\0}\0", None, "UTF-16"),
            (b"7", None, "the body is wrong"),
        ] {
            let error = Json::<NewMachineToken>::decode(Bytes::from_static(body)).unwrap_err();
            assert_eq!(error.field.as_deref(), field, "{error}");
            assert!(error.message.contains(text), "{error}");
        }
    }

    #[test]
    fn parameters_in_a_body_that_has_no_place_for_them_are_refused() {
        let form = b"--x\r\nContent-Disposition: form-data; name=\"dryRun\"\r\n\r\ntrue\r\n--x--\r\n";
        let refusals = [
            Zip::decode(Bytes::from_static(form)).map(drop),
            Nothing::decode(Bytes::from_static(b"ifMatch=1")),
            Nothing::decode(Bytes::from_static(br#"{"dryRun":true}"#)),
        ];
        for refusal in refusals {
            assert!(refusal.is_err_and(|error| error.message.contains("into the query")));
        }
        assert!(Nothing::decode(Bytes::from_static(b"{}\n")).is_ok());
    }

    #[test]
    fn a_body_may_have_a_byte_order_mark_and_crlf() {
        let body = Bytes::from_static(b"\xef\xbb\xbf{\r\n\"value\": \"x\"\r\n}\r\n");
        assert_eq!(Json::<SwitchValue>::decode(body).unwrap().value, "x");
    }

    #[tokio::test(start_paused = true)]
    async fn a_silent_stream_sends_heartbeats() {
        let event = ServerEvent {
            id: Some("7".into()),
            name: Some("reset"),
            json: r#""a\nb""#.to_owned(),
        };
        let events = Events::new(stream::iter([event]).chain(stream::pending()));
        let mut body = EventStream::<String>::encode(events).unwrap().into_body();
        let began = tokio::time::Instant::now();
        for text in [":\n\n", "id: 7\nevent: reset\ndata: \"a\\nb\"\n\n", ":\n\n"] {
            assert_eq!(body.frame().await.unwrap().unwrap().into_data().unwrap(), text);
        }
        assert_eq!(began.elapsed(), HEARTBEAT);
    }
}
