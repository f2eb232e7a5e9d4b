//! Requests about MCP servers, A2A agents and prompts.

pub mod endpoint;
pub(crate) mod prompt;
pub mod query;
pub mod release;
pub mod specification_name;

use rollcall_node::Subject;
use rollcall_wire::document::Document;
use rollcall_wire::grpc::lenient_json::Text;
use rollcall_wire::grpc::payload::{OK_HEAD, OK_TAIL};
use rollcall_wire::json;

fn subject<'a>(namespace: &'a Text<'_>, name: &'a str) -> Subject<'a> {
    Subject::AiResource {
        namespace: namespace.as_str(),
        name,
    }
}

/// A success with one field, whose value `write` appends.
fn answer(field: &'static str, write: impl FnOnce(&mut Document)) -> Document {
    let mut out = Document::default();
    out.extend_from_slice(OK_HEAD);
    json::member(&mut out, field);
    write(&mut out);
    out.extend_from_slice(OK_TAIL);
    out
}
