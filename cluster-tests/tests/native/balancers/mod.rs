//! The address of a caller behind a load balancer.

#[cfg(feature = "all")]
mod documented;
mod faults;
mod ports;
