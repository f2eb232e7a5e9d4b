//! What operators see of the nodes, and do with them. Each question works for any member, from any member.

pub mod access_logs;
pub mod audit_logs;
pub mod clients;
pub mod health;
pub mod nodes;
pub mod process;
pub mod requests;
pub mod store;
