//! The features that are built on a node, and their use cases. Knows neither HTTP nor gRPC.

pub mod application;
pub mod audit;
pub mod audited_change;
pub mod auth;
pub mod backup;
pub mod bridge;
pub mod cluster;
pub mod configs;
pub mod events;
mod filter_values;
pub mod follow_store;
mod leader_wait;
pub mod member_answers;
pub mod member_questions;
pub mod mirror;
pub mod namespace_changes;
pub mod namespaces;
pub mod naming;
pub mod persistent_instances;
mod production_mark;
pub mod review;
pub mod scans;
pub mod sender;
mod sorted_page;
pub mod store_digests;
pub mod switches;
pub mod webhooks;
