//! The names under which release 0.4.0 exported items of this crate, so that programs written against it still compile.

use futures_util::future::BoxFuture;

use crate::store::Store;

pub use crate::configured_members::ConfiguredMembers as Listed;

#[doc(hidden)]
impl Store {
    pub fn step_aside(&self) -> BoxFuture<'_, ()> {
        self.step_down()
    }
}
