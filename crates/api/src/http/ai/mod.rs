//! The paths for MCP servers, A2A agents, prompts and skills.

pub(super) mod admin;
mod artifacts;
mod common;
pub(super) mod mcp_clients;
pub(super) mod prompts;
pub(super) mod skills;
