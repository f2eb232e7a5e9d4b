//! The commands about services, instances and their clients.

mod acknowledgements;
pub(crate) mod borrowed;
mod busiest;
pub(crate) mod changes;
pub(crate) mod clients;
pub(crate) mod dns;
pub(crate) mod fallbacks;
pub(crate) mod instances;
pub(crate) mod lending;
pub(crate) mod overrides;
pub(crate) mod selection;
pub(crate) mod services;
