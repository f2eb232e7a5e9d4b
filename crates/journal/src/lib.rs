//! The event journal: what changed, when and why.
