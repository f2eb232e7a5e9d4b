//! Tests of native requests to a single node.

mod rights;
mod rows;
#[path = "../../../api/src/http/tests/test_node.rs"]
mod test_node;

use rollcall_api::http::app::NativeApi;

const NATIVE_API: Option<&dyn NativeApi> = Some(&crate::Native);
