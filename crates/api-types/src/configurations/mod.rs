//! Configurations, their versions and their listeners.

crate::endpoints! {}
