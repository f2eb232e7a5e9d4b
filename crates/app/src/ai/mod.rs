//! MCP servers and A2A agents, on top of configurations and instances. `rollcall_ai` has their stored form.

pub mod changes;
mod direct_services;
pub mod endpoints;
pub mod error;
pub mod index;
pub mod queries;
pub mod summaries;
pub mod why;
