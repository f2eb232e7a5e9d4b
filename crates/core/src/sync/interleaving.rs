//! Locks at which a test can interrupt a call and run others, as a second thread would, but deterministically.
//!
//! A call is interrupted only while it holds no lock. So races between two atomics, or inside nested locks, are out of reach.

#![expect(
    missing_docs,
    reason = "the types and methods are those of `parking_lot` and `dashmap`"
)]

use std::cell::{Cell, RefCell};
use std::hash::{BuildHasher, Hash};
use std::ops::{Deref, DerefMut};
use std::sync::{Arc, Weak};

thread_local! {
    /// Number of locks that are still to pass, while an interruption waits.
    static COUNTDOWN: Cell<Option<usize>> = const { Cell::new(None) };
    static INTERRUPTION: Cell<Option<Box<dyn FnOnce()>>> = const { Cell::new(None) };
    /// Each guard has a clone while an interruption waits.
    static HELD: Arc<()> = Arc::default();
    /// The maps that this thread has created.
    static MAPS: RefCell<Vec<Weak<dyn Sharded>>> = const { RefCell::new(Vec::new()) };
}

/// Runs `call`, and `others` before its lock number `n`. If it takes fewer locks, runs `others` after it, and returns false.
pub fn interleave(n: usize, call: impl FnOnce(), others: impl FnOnce() + 'static) -> bool {
    INTERRUPTION.set(Some(Box::new(others)));
    COUNTDOWN.set(Some(n));
    call();
    let was_interrupted = COUNTDOWN.get().is_none();
    interrupt();
    was_interrupted
}

fn interrupt() {
    COUNTDOWN.set(None);
    if let Some(others) = INTERRUPTION.take() {
        others();
    }
}

/// Returns what the guard must hold.
#[inline(always)]
fn before_lock() -> Option<Arc<()>> {
    let left = COUNTDOWN.get()?;
    let holds_lock = HELD.with(Arc::strong_count) > 1
        || MAPS.with_borrow(|maps| maps.iter().filter_map(Weak::upgrade).any(|map| map.is_locked()));
    match left {
        _ if holds_lock => {}
        0 => interrupt(),
        _ => COUNTDOWN.set(Some(left - 1)),
    }
    Some(HELD.with(Arc::clone))
}

pub struct Guard<G>(#[expect(dead_code, reason = "only counted")] Option<Arc<()>>, G);
pub type MutexGuard<'a, T> = Guard<parking_lot::MutexGuard<'a, T>>;
pub type ArcMutexGuard<T> = Guard<parking_lot::ArcMutexGuard<parking_lot::RawMutex, T>>;

impl<G: Deref> Deref for Guard<G> {
    type Target = G::Target;

    #[inline(always)]
    fn deref(&self) -> &G::Target {
        &self.1
    }
}

impl<G: DerefMut> DerefMut for Guard<G> {
    #[inline(always)]
    fn deref_mut(&mut self) -> &mut G::Target {
        &mut self.1
    }
}

#[derive(Debug, Default)]
pub struct Mutex<T>(Arc<parking_lot::Mutex<T>>);

impl<T> Mutex<T> {
    pub fn new(value: T) -> Self {
        Mutex(Arc::new(value.into()))
    }

    pub fn lock(&self) -> MutexGuard<'_, T> {
        Guard(before_lock(), self.0.lock())
    }

    pub fn try_lock(&self) -> Option<MutexGuard<'_, T>> {
        Some(Guard(before_lock(), self.0.try_lock()?))
    }

    pub fn lock_arc(self: &Arc<Self>) -> ArcMutexGuard<T> {
        Guard(before_lock(), self.0.lock_arc())
    }
}

#[derive(Debug, Default)]
pub struct RwLock<T>(parking_lot::RwLock<T>);

impl<T> RwLock<T> {
    pub fn new(value: T) -> Self {
        RwLock(value.into())
    }

    pub fn read(&self) -> Guard<parking_lot::RwLockReadGuard<'_, T>> {
        Guard(before_lock(), self.0.read())
    }

    pub fn write(&self) -> Guard<parking_lot::RwLockWriteGuard<'_, T>> {
        Guard(before_lock(), self.0.write())
    }
}

/// A map has too many kinds of guards to wrap them, so its shards are asked instead.
trait Sharded {
    fn is_locked(&self) -> bool;
}

impl<K: Eq + Hash, V, S: BuildHasher + Clone> Sharded for dashmap::DashMap<K, V, S> {
    fn is_locked(&self) -> bool {
        self.shards().iter().any(|shard| shard.is_locked())
    }
}

#[derive(Debug)]
pub struct DashMap<K: Eq + Hash, V, S: BuildHasher + Clone>(Arc<dashmap::DashMap<K, V, S>>);

impl<K: Eq + Hash + 'static, V: 'static, S: BuildHasher + Clone + 'static> DashMap<K, V, S> {
    pub fn with_hasher(hasher: S) -> Self {
        let map = Arc::new(dashmap::DashMap::with_hasher(hasher));
        let weak = Arc::downgrade(&map);
        MAPS.with_borrow_mut(|maps| {
            maps.retain(|map| map.strong_count() > 0);
            maps.push(weak);
        });
        DashMap(map)
    }
}

impl<K: Eq + Hash, V, S: BuildHasher + Clone> Deref for DashMap<K, V, S> {
    type Target = dashmap::DashMap<K, V, S>;

    fn deref(&self) -> &Self::Target {
        before_lock();
        &self.0
    }
}
