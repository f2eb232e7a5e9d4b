//! The HTTP and gRPC APIs. A handler decodes a request, calls a use case, and encodes the response.

pub mod grpc;
pub mod grpc_or_http;
pub mod http;
pub mod nacos_metrics;
pub mod native;
mod request_source;
#[cfg(test)]
mod spec_tests;
pub mod status_codes;
