//! A small, living shop as demo data. It uses only `rollcall-client`, as the applications of a real shop would.
//!
//! All of it is in the group `DEMO`. Its instances are ephemeral, so no node checks their addresses.

mod configurations;
mod process;
mod services;
mod shop;

pub use configurations::ROLLOUTS;
pub use services::{GROUP, LAPTOP, STAGING};
pub use shop::Shop;
