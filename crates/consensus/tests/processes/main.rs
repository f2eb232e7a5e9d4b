//! Real processes that are killed and paused at any moment, each with its own files. The program starts itself for each
//! node. Some nodes lose their disks.
//!
//! What was acknowledged must be at every node, and nothing may be done twice. Writes of one key must be linearizable, and
//! reads must never go back on one node. `STORE_ROUNDS` sets the number of rounds. Each has all faults and 5,000 writes.

#![allow(clippy::unwrap_used, clippy::expect_used)]

mod clients;
mod node;
#[path = "../one_row/mod.rs"]
mod one_row;
mod parent;

use std::path::Path;

/// Variable with the directory of the node that this process is.
const NODE: &str = "STORE_TEST_NODE";

fn main() {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .unwrap();
    match std::env::var(NODE) {
        Ok(dir) => runtime.block_on(node::run(Path::new(&dir))),
        // Test runners ask for a list first, or for tests by name.
        Err(_) if std::env::args().any(|argument| argument == "--list") => println!("processes: test"),
        Err(_) => runtime.block_on(parent::run()),
    }
}
