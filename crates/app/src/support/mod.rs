//! Data structures that know no feature.

pub(crate) mod rotating_log;
pub(crate) mod weighted_cache;
