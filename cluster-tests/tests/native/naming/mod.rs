//! Services, instances, overrides, subscribers and clients in the native API.

mod addresses;
mod bad_input;
mod clients;
pub(crate) mod entries;
mod gone_instances;
mod lists;
mod members;
mod overrides;
mod promises;
mod rights;
mod services;
mod tools;
