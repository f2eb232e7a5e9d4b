//! `rollcall status` and the overview of the console: what is wrong with the cluster, its services and its clients.
//!
//! [`overview()`] takes three steps: it collects the members' reports, runs the checks over them, and ranks what they find.
//!
//! | step | file | contents |
//! |---|---|---|
//! | collect | `collect`, `reports` | asks all members; what they report |
//! | | `service_scan`, `client_scan` | the scans of services, and of a member's clients |
//! | | `losses` | services that lose instances without deregistrations |
//! | | `overview_scans`, `shared_results` | their results, which callers share |
//! | | `health`, `store_report`, `diagnosis` | the state of each member and of its store; which node is at fault |
//! | | `self_checks`, `capacity`, `proxies` | what a node reads in its metrics; how full it is; signs of a wrong proxy |
//! | check | `checks` | the tables of all checks |
//! | | `member_problems`, `pollers` | what members have found by themselves; subscribers that several of them count |
//! | | `lockouts`, `refused_queries` | applications that are refused for their credentials, permissions or secrets |
//! | | `site_problems`, `fallback_notes` | sites and their drains; fallbacks in production |
//! | rank | `ranking` | one sorted list without repetitions |

pub(crate) mod capacity;
mod checks;
mod client_scan;
pub(crate) mod collect;
mod diagnosis;
#[cfg(test)]
mod diagnosis_tests;
mod fallback_notes;
pub(crate) mod health;
mod lockouts;
mod losses;
mod member_problems;
mod overview;
pub(crate) mod overview_scans;
mod pollers;
mod proxies;
mod ranking;
pub(crate) mod refused_queries;
pub(crate) mod reports;
pub(crate) mod self_checks;
mod service_scan;
mod shared_results;
mod site_problems;
mod store_report;

pub use capacity::measure_capacity;
pub use health::{Survey, survey};
pub use overview::overview;
