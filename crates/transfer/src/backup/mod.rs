//! Backups: a file with the replicated store and all operator data, one item a line.
//!
//! | files | contents |
//! |---|---|
//! | `item.rs`, `configuration_item.rs`, `webhook_item.rs` | what a line says about an instance, a setting, a configuration or a webhook |
//! | `review_items.rs`, `baseline_item.rs`, `secret_item.rs`, `fallback_item.rs` | the same for a rule, a proposal, a baseline, a secret or a fallback |
//! | `site_item.rs` | the same for a site |
//! | `whole_file.rs` | the first and the last line, by which a damaged file is found out |
//! | `origin.rs` | which store a backup is from, and which files it may replace |
//! | `left_out.rs` | what a backup lacks, for the reports of both commands |
//! | `restore_report.rs` | what a restore does to credentials and webhooks |
//! | `guarded_items.rs` | the items that give access, or make a restored cluster send requests to other systems |
//!
//! **Every later version reads all earlier files.**

pub mod baseline_item;
pub mod configuration_item;
pub mod fallback_item;
pub mod guarded_items;
pub mod item;
mod left_out;
pub mod origin;
mod pairs;
pub mod restore_report;
pub mod review_items;
pub mod secret_item;
pub mod site_item;
pub mod webhook_item;
pub mod whole_file;

/// The path where a node gives out its data, and takes them back.
pub const PATH: &str = "/rollcall/backup";
/// Content type of the lines of a backup.
pub const LINES: &str = "application/x-ndjson";
