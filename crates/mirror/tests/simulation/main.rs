//! The mirror against a simulated Nacos. `MIRROR_SEEDS` sets the number of random runs.

#![allow(clippy::unwrap_used)]

mod accidents;
mod cases;
mod nacos;
mod operators;
mod random_runs;
mod world;

use rollcall_core::{Instance, ServiceKey};

fn service(number: usize) -> ServiceKey {
    ServiceKey::new("public", "G", &format!("s{number}"))
}

fn instance(port: u16) -> Instance {
    Instance::at("10.0.0.1", port)
}
