//! The rules and file formats of configurations, secrets, users, backups and the audit log. Node and command line share them.

pub mod audit_entry;
pub mod backup;
pub mod configs;
pub mod import;
pub mod secrets;
pub mod users;
