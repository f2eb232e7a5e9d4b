//! An endpoint of `mod.rs` for callers that need only a part of the response.

#![allow(
    dead_code,
    unreachable_pub,
    reason = "only `mod.rs` has the list of endpoints"
)]

use super::why::{Explanation, WhyQuery};
use crate::{Json, Nothing};

crate::endpoints! {
    /// Explains the state of instances. `WhyWithListeners` has the whole response.
    Why: GET "why" (WhyQuery, Nothing) -> Json<Explanation>;
}
