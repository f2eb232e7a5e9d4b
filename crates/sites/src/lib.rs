//! Both ends of the polls by which one cluster reads the lists of another. Has no I/O and no clock.

pub mod bucket;
pub mod error;
mod known_cluster;
pub mod reader;
pub mod response;
pub mod saved;
mod schedule;
pub mod sender;
#[cfg(test)]
mod vouching_tests;
