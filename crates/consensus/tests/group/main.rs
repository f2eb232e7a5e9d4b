//! Groups of nodes in one process, over a network in memory that can be cut. Time passes only while all nodes wait, so a
//! busy machine changes nothing.

#![allow(clippy::unwrap_used, clippy::expect_used)]

mod accidents;
mod bootstrap_and_growth;
mod command_levels;
mod compaction;
mod congestion;
mod damaged_files;
mod divergence;
mod linearizable;
mod member_lists;
mod net;
#[path = "../one_row/mod.rs"]
mod one_row;
#[path = "../publication/mod.rs"]
mod publication;
mod running_faults;
mod seats;
mod simulation;
mod snapshots;
mod texts;
mod unreached_leader;
mod unwritten_snapshots;
mod users;
mod writes;
