//! A shared pointer whose contents the compiler does not look into.

use std::borrow::Borrow;
use std::ops::Deref;
use std::sync::Arc;

/// An [`Arc`] for a large graph of types that many futures hold.
///
/// To prove that a future is `Send`, rustc walks all fields that it can reach, anew for each future. Here it stops at a trait
/// object. The price is one indirect call for each access.
pub struct OpaqueArc<T>(Arc<dyn Borrow<T> + Send + Sync>);

impl<T: Send + Sync + 'static> OpaqueArc<T> {
    /// Shares `value`.
    pub fn new(value: T) -> Self {
        OpaqueArc(Arc::new(value))
    }
}

impl<T> Clone for OpaqueArc<T> {
    fn clone(&self) -> Self {
        OpaqueArc(self.0.clone())
    }
}

impl<T> Deref for OpaqueArc<T> {
    type Target = T;

    fn deref(&self) -> &T {
        (*self.0).borrow()
    }
}
