//! The features that are built on a node, and their use cases. Knows neither HTTP nor gRPC.

pub mod ai;
pub mod application;
pub mod audit;
pub mod auth;
pub mod backup;
pub mod bridge;
pub mod callers;
pub mod cluster;
pub mod configs;
pub mod events;
pub mod fallbacks;
mod former_names;
pub mod namespaces;
pub mod naming;
pub mod node_drain;
pub mod request;
pub mod review;
pub mod rollouts;
pub mod rules;
pub mod secrets;
pub mod sites;
pub mod startup;
pub mod status;
pub mod store;
mod support;
pub mod switches;
pub mod webhooks;
pub mod why;

#[doc(hidden)]
pub use former_names::top_level::*;
