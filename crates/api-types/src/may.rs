//! What the caller may do with an object.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What the caller may do with an object.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct May {
    /// Read it.
    pub read: bool,
    /// Change or remove it.
    pub write: bool,
    /// Do what only operators may, such as a quarantine.
    pub operate: bool,
}
