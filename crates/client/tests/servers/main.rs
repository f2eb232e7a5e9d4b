//! The client against real nodes, recorded responses of Nacos, and mock servers that misbehave.

mod applications;
mod bad_input;
mod conditions;
mod files;
mod hostile;
mod integrations;
mod logins;
mod long_lists;
mod mock;
mod outages;
mod recordings;
mod rnacos;
mod scenarios;
mod security;
mod support;

// This module is never run. It stops compiling when a released item goes or changes its signature.
#[allow(warnings, clippy::all)]
#[rustfmt::skip]
#[path = "../../../../cluster-tests/tests/cluster/released/121cf9a/client.rs"]
mod released_121cf9a;
