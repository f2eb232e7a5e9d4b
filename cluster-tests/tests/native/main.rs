//! Tests of the native API and of the commands that use it, with real nodes.

// Tests of other tiers use the rest. `scripts/check` lints with all features.
#![cfg_attr(not(feature = "all"), allow(dead_code, unused_imports))]

mod administration;
mod ageing;
mod ai;
mod api;
mod balancers;
mod bridge;
mod callers;
mod capacity;
mod changes;
mod cli;
mod clock_steps;
mod conditions;
mod configurations;
mod consistency;
mod console_files;
mod demo;
mod dns;
mod events;
mod fallbacks;
mod full_disk;
mod logins;
mod naming;
mod nodes;
mod parameters;
#[cfg(feature = "all")]
mod previous_release;
mod review;
mod rollouts;
mod run_cluster;
mod secrets;
mod session;
mod sites;
mod visibility;
mod webhooks;
mod write_only;
