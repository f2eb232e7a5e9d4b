//! The encodings of the Nacos protocols: JSON, lists of instances and gRPC envelopes. No I/O.
//!
//! Clients depend on the exact fields, numbers and nulls of Nacos, so `json` writes responses directly. Begin with
//! [`service_info::write_view`], which writes a list of instances in the form that the client's
//! [`generation::Generation`] reads. A [`document::Document`] is a response whose long lists are written while it is sent.
//! [`gzip`] compresses such a response from blocks that its readers share.
//!
//! `grpc` has the envelopes, and reads their JSON as leniently as Nacos does. [`api_version::Api`] has the differences
//! between the versions of the HTTP API. `scripts/proto` generates `pb` and `peer_pb`.

pub mod api_version;
pub mod credentials;
pub mod document;
pub mod generation;
pub mod grpc;
pub mod gzip;
pub mod json;
pub mod service_info;
pub mod timestamp;

/// Generated code of `proto/nacos_grpc_service.proto`.
#[allow(
    missing_docs,
    unreachable_pub,
    unused_qualifications,
    non_camel_case_types,
    clippy::all
)]
pub mod pb {
    include!("../generated/_.rs");
}

/// Generated code of `proto/distro.proto`.
#[allow(
    missing_docs,
    unreachable_pub,
    unused_qualifications,
    clippy::all,
    clippy::large_futures
)]
pub mod peer_pb {
    include!("../generated/rollcall.distro.v1.rs");
}
