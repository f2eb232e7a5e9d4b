//! Use cases about services, instances and clients.
//!
//! | files | contents |
//! |---|---|
//! | `error`, `rights`, `filters`, `rows` | checks of the caller and of the input, and walks through the registry |
//! | `target`, `notes`, `aspects` | what an override is about; its author, reason and end; the parts of a row's override |
//! | `overrides`, `instances`, `services`, `remote_sources`, `borrowed`, `lending` | lists and details, from the data of this node |
//! | `registrations`, `persistent_instances` | writes of clients over HTTP; those that go to the replicated store |
//! | `override_changes`, `override_ends`, `instance_selection`, `instance_action`, `instance_changes`, `service_changes`, `record_changes` | writes of operators |
//! | `override_writes`, `confirmations` | the way of such a write to the owner of its service, and back |
//! | `conditions` | the check of `ifMatch` before these writes |
//! | `followed_values` | overrides that repeat what an operator has set at Nacos |
//! | `member_pages`, `subscribers`, `clients`, `busiest`, `graph`, `search`, `series` | questions to all members |
//! | `similar_names` | what a mistyped name may mean |
//! | `lost_services`, `dismissal` | the services whose last instance went without a deregistration; the end of that problem |
//! | `dubbo` | subscriptions that are no problem |
//! | `upkeep` | the task that ends overrides and takes samples |

mod aspects;
pub mod borrowed;
pub mod busiest;
pub mod clients;
pub mod conditions;
mod confirmations;
pub mod dismissal;
pub(crate) mod dubbo;
pub mod error;
pub(crate) mod filters;
pub mod followed_values;
pub mod graph;
mod instance_action;
pub mod instance_changes;
mod instance_selection;
pub mod instances;
pub mod last_reads;
pub mod lending;
pub(crate) mod lost_services;
mod member_pages;
pub(crate) mod notes;
pub mod override_changes;
pub mod override_ends;
pub(crate) mod override_writes;
pub mod overrides;
pub mod persistent_instances;
pub mod record_changes;
pub mod registrations;
mod remote_sources;
pub mod rights;
pub(crate) mod rows;
pub mod search;
pub mod series;
pub mod service_changes;
pub mod service_metrics;
pub mod services;
pub(crate) mod similar_names;
pub mod subscribers;
mod target;
pub mod upkeep;
