//! Both ends of the polls by which one cluster reads the lists of another. Has no I/O and no clock.

pub mod bucket;
pub mod error;
pub mod reader;
pub mod response;
pub mod saved;
pub mod sender;
