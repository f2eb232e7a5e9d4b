//! Tests of several minutes. Only flags of `scripts/test.sh` run them.

mod combined;
mod ecosystem;
mod mirror;
mod sites;
mod soak;
mod swamped;
