//! The problems and notes of nodes. `cluster/nodes.rs` collects them for the list of members, and the overview adds those of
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

pub(crate) mod diagnosis;
#[cfg(test)]
mod diagnosis_tests;
pub(crate) mod lockouts;
pub(crate) mod proxies;
pub(crate) mod ranking;
pub(crate) mod refused_queries;
pub(crate) mod self_checks;
pub(crate) mod store_report;
