//! The wait for the first request of a connection.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::newcomers::Place;

/// Notes whether a connection has sent a request. Until then, the connection takes a place for newcomers.
pub(super) struct Asked {
    pub(super) is_so: AtomicBool,
    has_place: AtomicBool,
    place: Mutex<Option<Place>>,
    /// Is notified when another connection has got the place of this one.
    pub(super) lost_place: Arc<Notify>,
}

impl Asked {
    pub(super) fn new(place: Place) -> Self {
        Asked {
            is_so: AtomicBool::new(false),
            has_place: AtomicBool::new(true),
            lost_place: place.lost(),
            place: Mutex::new(Some(place)),
        }
    }

    /// Notes a request. Gives the place back, unless `keeps_place`.
    pub(super) fn note(&self, keeps_place: impl FnOnce() -> bool) {
        self.is_so.store(true, Ordering::Relaxed);
        if self.has_place.load(Ordering::Relaxed) && !keeps_place() {
            self.has_place.store(false, Ordering::Relaxed);
            self.place.lock().take();
        }
    }

    /// Completes when the connection has not sent a request within `limit`.
    pub(super) async fn not_in_time(&self, limit: Duration) {
        tokio::time::sleep(limit).await;
        if self.is_so.load(Ordering::Relaxed) {
            std::future::pending().await
        }
    }
}
