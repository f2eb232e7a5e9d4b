//! Tests with real nodes that mostly wait. They run side by side, in one queue.

// Tests of other tiers use the rest. `scripts/check` lints with all features.
#![cfg_attr(not(feature = "all"), allow(dead_code, unused_imports))]

mod abandoned_requests;
#[cfg(feature = "extended")]
mod acks_without_id;
mod agreement;
#[cfg(feature = "extended")]
mod audit_rotation;
mod backup;
mod bad_input;
mod beats;
mod complete_lists;
mod compressed_lists;
mod config;
#[cfg(feature = "extended")]
mod configuration_cache;
mod configurations;
mod connection_limits;
mod console_port;
#[cfg(feature = "extended")]
mod data_directory;
mod disk_faults;
#[cfg(feature = "full")]
mod distant_members;
mod distinct_addresses;
mod drained_instances;
mod empty_store;
mod ephemeral_or_persistent;
mod failover;
mod forwarding;
mod fuzzy_watch;
mod grpc;
mod http_requests;
mod import;
mod joining;
mod large_requests;
mod manual;
mod member_list_changes;
mod member_questions;
mod metadata;
mod monitoring;
mod moving_by_nodes;
mod moving_by_operators;
mod network_partitions;
mod newer_nacos;
mod operator_lists;
mod operators;
mod outdated_nodes;
mod ownership;
mod persistent;
mod power_loss;
mod protocol_details;
mod push;
mod query;
mod readiness;
mod registration;
mod released;
mod replication;
mod restart;
#[cfg(feature = "full")]
mod restored_volumes;
mod security;
mod service_names;
mod settings;
mod single_address;
#[cfg(feature = "extended")]
mod slow_disks;
mod store;
mod store_accidents;
#[cfg(feature = "full")]
mod store_files;
mod store_replacements;
#[cfg(feature = "full")]
mod store_snapshots;
mod switches;
mod tls;
mod tools;
mod udp_push;
mod unconfirmed_lists;
mod unreached_members;
mod users;
