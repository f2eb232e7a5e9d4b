//! Services, instances, overrides, subscribers and clients.

crate::endpoints! {}
