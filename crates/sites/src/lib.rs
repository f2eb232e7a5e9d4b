//! Both ends of the polls by which one cluster reads the lists of another. Has no I/O and no clock: `rollcall_app` sends
//! the requests and writes the files.
//!
//! The services of a namespace are hashed into buckets. The *reader* sends the digests of those that it holds, and the
//! *sender* responds with the buckets that differ.
//!
//! Begin with [`reader::Reader`], the state for one namespace of a site. It says which URL to poll and when, and whether
//! its lists are current. It stages each [`bucket::Bucket`] until the poll is complete, so a failure changes no list.
//! [`sender::Poll`] is the other end. `saved` has the form in which lists survive a restart.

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
