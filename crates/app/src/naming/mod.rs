//! Use cases about services, instances and clients.
//!
//! | files | contents |
//! |---|---|
//! | `error`, `rights`, `names`, `filters`, `rows` | checks of the caller and of the input, and walks through the registry |
//! | `target`, `notes`, `aspects` | what an override is about; its author, reason and end; the parts of a row's override |
//! | `overrides`, `instances`, `services`, `remote_sources`, `borrowed`, `lending` | lists and details, from the data of this node |
//! | `registrations` | writes of clients over HTTP |
//! | `override_changes`, `instance_selection`, `instance_changes`, `service_changes`, `record_changes` | writes of operators |
//! | `followed_values` | overrides that repeat what an operator has set at Nacos |
//! | `member_pages`, `subscribers`, `clients`, `busiest`, `graph`, `search`, `series`, `overview` | questions to all members |
//! | `shared_results`, `overview_scans`, `similar_names` | one scan for many callers; what a mistyped name may mean |
//! | `lost_services`, `dismissal` | the services whose last instance went without a deregistration; the end of that problem |
//! | `dubbo`, `pollers` | subscriptions that are no problem; subscribers that several members count |
//! | `fallback_notes`, `site_problems` | what the overview says about fallbacks in production, and about sites |
//! | `upkeep` | the task that ends overrides and takes samples |

mod aspects;
pub mod borrowed;
pub mod busiest;
pub mod clients;
pub mod dismissal;
pub(crate) mod dubbo;
pub mod error;
mod fallback_notes;
pub(crate) mod filters;
pub mod followed_values;
pub mod graph;
pub mod instance_changes;
mod instance_selection;
pub mod instances;
pub mod lending;
pub(crate) mod lost_services;
mod member_pages;
pub(crate) mod names;
pub(crate) mod notes;
pub mod override_changes;
pub mod overrides;
pub mod overview;
pub(crate) mod overview_scans;
mod pollers;
pub mod record_changes;
pub mod registrations;
mod remote_sources;
pub mod rights;
mod rows;
pub mod search;
pub mod series;
pub mod service_changes;
pub mod services;
mod shared_results;
pub(crate) mod similar_names;
mod site_problems;
pub mod subscribers;
mod target;
pub mod upkeep;
