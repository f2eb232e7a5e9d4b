//! What users, roles and tokens may be.

pub mod external;
pub mod item;
pub mod jwt;
pub mod rules;
pub mod sample_secrets;
pub mod warning;
