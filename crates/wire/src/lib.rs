//! The encodings of the Nacos protocols: JSON, lists of instances and gRPC envelopes. No I/O.

pub mod api_version;
pub mod credentials;
pub mod document;
pub mod generation;
pub mod grpc;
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
