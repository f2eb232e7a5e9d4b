//! Services, instances, overrides, subscribers and clients in the native API.

mod addresses;
mod bad_input;
mod clients;
mod lists;
mod members;
mod overrides;
mod rights;
mod services;
mod tools;
