//! Events, their live stream, and why an instance is in its state.

crate::endpoints! {}
