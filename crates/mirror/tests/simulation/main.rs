//! The mirror against a simulated Nacos. `ROLLCALL_SEED=n` runs one seed, `ROLLCALL_SEEDS=n` that many.

#![allow(clippy::unwrap_used)]

mod accidents;
mod cases;
mod entries;
mod nacos;
mod operators;
mod override_ends;
mod random_runs;
mod world;

use std::ops::Range;

use rollcall_core::{Instance, ServiceKey};

fn seeds(n_by_default: u64) -> Range<u64> {
    let number = |name: &str| std::env::var(name).ok().map(|text| text.parse::<u64>().unwrap());
    match number("ROLLCALL_SEED") {
        Some(seed) => seed..seed + 1,
        None => 0..number("ROLLCALL_SEEDS").unwrap_or(n_by_default),
    }
}

fn service(number: usize) -> ServiceKey {
    ServiceKey::new("public", "G", &format!("s{number}"))
}

fn instance(port: u16) -> Instance {
    Instance::at("10.0.0.1", port)
}
