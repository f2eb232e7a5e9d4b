//! Messages to clients in the frames of gRPC. The server writes the frames itself, because a gRPC library needs each whole
//! message in memory, and lists may be long.

use axum::body::Body;
use http::header::CONTENT_TYPE;
use http::{HeaderMap, HeaderValue, Response};
use prost::encoding::{WireType, encoded_len_varint, key_len};
use rollcall_wire::document::Document;
use rollcall_wire::grpc::payload::{ERROR_TYPE, RequestType};
use rollcall_wire::json;
use smol_str::SmolStr;

use crate::grpc::incoming_messages::ENCODING;
use crate::list_compression::ListCompression;
use crate::status_codes::GrpcFailure;

/// Bytes before each message: the flag for compression, and the length.
const PREFIX: usize = 5;
/// Number of the field `metadata` of an envelope.
const METADATA: u32 = 2;
/// Number of the field `type` of the metadata.
const TYPE: u32 = 3;
/// Number of the field `clientIp` of the metadata.
const SENDER: u32 = 8;
/// Number of the field `body` of an envelope.
const BODY: u32 = 3;
/// Number of the field `value` of a body.
const VALUE: u32 = 2;

/// A message to a client.
#[derive(Debug)]
pub struct Message {
    /// Type name of the body.
    pub type_name: &'static str,
    /// Address of this server, in messages over the stream; empty in answers.
    pub sender: SmolStr,
    /// The JSON text.
    pub body: Document,
}

impl Message {
    /// An answer to a request.
    pub fn answer(type_name: &'static str, body: Document) -> Self {
        Message {
            type_name,
            sender: SmolStr::default(),
            body,
        }
    }

    /// Refuses a request of this type.
    pub fn failure(request_type: RequestType, failure: &GrpcFailure) -> Self {
        let mut body = Document::default();
        body.reserve(96 + failure.message.len());
        body.extend_from_slice(b"{\"resultCode\":");
        json::integer(&mut body, failure.result_code);
        body.extend_from_slice(b",\"errorCode\":");
        json::integer(&mut body, failure.error_code);
        body.extend_from_slice(b",\"message\":");
        json::string(&mut body, &failure.message);
        if failure.is_typed {
            body.extend_from_slice(request_type.fields_of_refusal());
        }
        body.extend_from_slice(b",\"success\":false}");
        let type_name = match failure.is_typed {
            true => request_type.answer_type(),
            false => ERROR_TYPE,
        };
        Message::answer(type_name, body)
    }

    /// The message with its envelope and its frame.
    pub fn into_frame(self) -> Document {
        // The frame begins with its length.
        let (mut body, n_bytes) = match self.body.n_bytes() {
            Some(n_bytes) => (self.body, n_bytes),
            None => {
                let text = self.body.into_bytes();
                let n_bytes = text.len();
                (text.into(), n_bytes)
            }
        };
        let texts = [(TYPE, self.type_name), (SENDER, &self.sender)];
        let texts = texts.iter().filter(|(_, text)| !text.is_empty());
        let n_metadata = texts
            .clone()
            .map(|(field, text)| field_len(*field, text.len()))
            .sum();
        let n_body = field_len(VALUE, n_bytes);
        let length = field_len(METADATA, n_metadata) + field_len(BODY, n_body);
        let mut head = Vec::with_capacity(128);
        head.push(0); // Not compressed.
        head.extend_from_slice(&u32::try_from(length).unwrap_or(u32::MAX).to_be_bytes());
        begin_field(METADATA, n_metadata, &mut head);
        for (field, text) in texts {
            begin_field(*field, text.len(), &mut head);
            head.extend_from_slice(text.as_bytes());
        }
        begin_field(BODY, n_body, &mut head);
        begin_field(VALUE, n_bytes, &mut head);
        body.prepend(&head);
        body
    }

    /// The response to a unary request.
    pub fn into_response(self) -> Response<Body> {
        of_grpc(self.into_frame().into_response(Some(success())))
    }

    /// The same, compressed if the body has a compressed list.
    pub(crate) fn into_shortest_response(self, compression: &ListCompression) -> Response<Body> {
        let frame = self.into_frame();
        match compressed(&frame, compression) {
            Some(frame) => of_gzip(of_grpc(frame.into_response(Some(success())))),
            None => of_grpc(frame.into_response(Some(success()))),
        }
    }
}

/// The compressed form of a result of [`Message::into_frame`], if it has a compressed list.
pub(crate) fn compressed(frame: &Document, compression: &ListCompression) -> Option<Document> {
    let mut member = compression.member(frame, PREFIX)?;
    let [a, b, c, d] = u32::try_from(member.n_bytes()?).ok()?.to_be_bytes();
    member.prepend(&[1, a, b, c, d]);
    Some(member)
}

/// The same response, whose messages may be compressed. tonic fails a call at this header unless it has announced gzip.
pub(crate) fn of_gzip(mut response: Response<Body>) -> Response<Body> {
    const GZIP: HeaderValue = HeaderValue::from_static("gzip");
    response.headers_mut().insert(ENCODING, GZIP);
    response
}

/// Length of a field of protobuf with `n_bytes` of content.
fn field_len(field: u32, n_bytes: usize) -> usize {
    key_len(field) + encoded_len_varint(n_bytes as u64) + n_bytes
}

/// Writes the key of a field with a number below 16, and its length as a varint. `prost` would append byte by byte.
fn begin_field(field: u32, mut n_bytes: usize, out: &mut Vec<u8>) {
    let (mut bytes, mut last) = ([(field << 3 | WireType::LengthDelimited as u32) as u8; 11], 1);
    while n_bytes >= 0x80 {
        bytes[last] = n_bytes as u8 | 0x80;
        (n_bytes, last) = (n_bytes >> 7, last + 1);
    }
    bytes[last] = n_bytes as u8;
    out.extend_from_slice(&bytes[..=last]);
}

/// The same response with the content type of gRPC.
pub(crate) fn of_grpc(mut response: Response<Body>) -> Response<Body> {
    const GRPC: HeaderValue = HeaderValue::from_static("application/grpc");
    response.headers_mut().insert(CONTENT_TYPE, GRPC);
    response
}

/// The response to a call of a method that the port does not have.
pub(crate) fn unknown_method() -> Response<Body> {
    tonic::Status::unimplemented("this port has no such method").into_http()
}

/// The trailers of a response without an error of gRPC.
pub fn success() -> HeaderMap {
    const OK: HeaderValue = HeaderValue::from_static("0");
    let mut trailers = HeaderMap::new();
    trailers.insert(tonic::Status::GRPC_STATUS, OK);
    trailers
}

/// The trailers of a response that ends with an error of gRPC.
pub(crate) fn failure(status: &tonic::Status) -> HeaderMap {
    let mut trailers = HeaderMap::new();
    let _ = status.add_header(&mut trailers); // The text is escaped, so each is valid.
    trailers
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use http_body_util::BodyExt;
    use prost::Message as _;
    use rollcall_wire::grpc::payload;
    use rollcall_wire::pb::Payload;

    use super::*;

    async fn received(message: Message) -> Payload {
        let collected = message.into_response().into_body().collect().await.unwrap();
        assert_eq!(collected.trailers().unwrap()["grpc-status"], "0");
        let mut frame = collected.to_bytes();
        let head = frame.split_to(5);
        assert_eq!(head[0], 0);
        let length = u32::from_be_bytes([head[1], head[2], head[3], head[4]]);
        assert_eq!(frame.len(), length as usize);
        Payload::decode(frame).unwrap()
    }

    #[tokio::test]
    async fn clients_read_short_and_long_answers() {
        for n in [1, 100, 200, 20_000, 3_000_000] {
            let text = Bytes::from(vec![b'x'; n]);
            let mut later = Document::from(b"[".to_vec());
            let (first, second) = (text.slice(..n / 2), text.slice(n / 2..));
            later.append_later(Some(n), [first, second].into_iter());
            let mut of_unknown_length = Document::from(b"[".to_vec());
            of_unknown_length.append_later(None, [text.clone()].into_iter());
            let mut whole = Document::from(b"[".to_vec());
            whole.extend_from_slice(&text);
            for body in [later, of_unknown_length, whole] {
                let type_name = "QueryServiceResponse";
                let payload = received(Message::answer(type_name, body)).await;
                assert_eq!(payload::type_name(&payload), type_name);
                assert_eq!(payload::body(&payload)[1..], text, "{n}");
            }
        }
    }

    #[test]
    fn a_typed_failure_has_the_type_of_the_answer() {
        let typed = GrpcFailure::error(500, 400, "m\"").typed();
        let refused = Message::failure(RequestType::ServiceQuery, &typed);
        assert_eq!(refused.type_name, "QueryServiceResponse");
        assert_eq!(
            refused.body.into_bytes(),
            br#"{"resultCode":500,"errorCode":400,"message":"m\"","success":false}"#[..]
        );
        let refused = Message::failure(RequestType::ServiceQuery, &GrpcFailure::no_handler(""));
        assert_eq!(refused.type_name, "ErrorResponse");
    }
}
