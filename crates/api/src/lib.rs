//! The HTTP and gRPC APIs of Nacos. A handler decodes a request, calls a use case of `rollcall_app` or the node, and encodes the
//! response.
//!
//! [`grpc_or_http::ClientApp`] receives the requests of both client ports. Each route and request type declares a verb and
//! a subject, by which admission control checks a request before its handler runs.
//!
//! | module | contents | begin with |
//! |---|---|---|
//! | `http` | the HTTP API of Nacos, versions 1 to 3, further paths of our own, and the console's files | `route_table`, then `handle_request` |
//! | `grpc` | the protocol of 2.x and 3.x clients | `unary` for requests, `bi_stream` for pushes |
//! | `status_codes` | the status, code and text that Nacos clients expect for each error | [`status_codes::HttpFailure`] |
//! | `nacos_metrics` | metrics under the names of Nacos, for its dashboards | [`nacos_metrics::scrape`] |

// The test node is shared with the crate of the native API.
#[cfg(test)]
extern crate self as rollcall_api;

pub mod grpc;
pub mod grpc_or_http;
pub mod http;
mod list_compression;
pub mod missing_right;
pub mod nacos_metrics;
mod request_source;
#[cfg(test)]
mod spec_tests;
pub mod status_codes;
