//! Official SDKs and dig in one of two data centres. `ecosystem::sites` runs them beside Spring and Dubbo.

mod callers;
mod drains;
mod floods;
mod providers;
pub(crate) mod stage;
