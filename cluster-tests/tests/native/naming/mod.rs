//! Services, instances, overrides, subscribers and clients in the native API.

mod actions;
mod addresses;
mod bad_input;
mod clients;
pub(crate) mod entries;
mod gone_instances;
mod lists;
mod losses;
mod members;
#[cfg(feature = "extended")]
mod override_model;
mod overrides;
#[cfg(feature = "all")]
mod previous_release;
mod promises;
mod rights;
mod services;
#[cfg(feature = "extended")]
mod simultaneous_actions;
mod tools;
