//! The locks of `core`, `distro` and `node`. They are those of the libraries, except with the test feature `interleaving`.

#[cfg(feature = "interleaving")]
mod interleaving;

#[cfg(not(feature = "interleaving"))]
pub use dashmap::DashMap;
#[cfg(feature = "interleaving")]
pub use interleaving::{ArcMutexGuard, DashMap, Guard, Mutex, MutexGuard, RwLock, interleave};
#[cfg(not(feature = "interleaving"))]
pub use parking_lot::{Mutex, MutexGuard, RwLock};

/// The guard of `Mutex::lock_arc`.
#[cfg(not(feature = "interleaving"))]
pub type ArcMutexGuard<T> = parking_lot::ArcMutexGuard<parking_lot::RawMutex, T>;
