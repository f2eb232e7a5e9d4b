//! The problems and notes of nodes. `health` collects them for the list of members, and the overview adds those of
//! services and configurations.
//!
//! | file | contents |
//! |---|---|
//! | `self_checks` | what a node reads in its own metrics |
//! | `refused_queries` | who has lately not got a configuration because of its secrets |
//! | `lockouts` | applications that keep being refused for their credentials or permissions |
//! | `proxies` | signs of a misconfigured proxy |
//! | `store_report` | a problem of the store as members tell it to each other |
//! | `diagnosis` | which node is at fault, when members complain of each other |
//! | `ranking` | one sorted list from all reports |

pub(crate) mod capacity;
mod diagnosis;
#[cfg(test)]
mod diagnosis_tests;
mod fallback_notes;
pub(crate) mod health;
mod lockouts;
pub(crate) mod overview;
pub(crate) mod overview_scans;
mod pollers;
mod proxies;
mod ranking;
pub(crate) mod refused_queries;
pub(crate) mod self_checks;
mod shared_results;
mod site_problems;
mod store_report;

pub use capacity::measure_capacity;
pub use health::{Survey, survey};
pub use overview::overview;
