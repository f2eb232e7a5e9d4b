//! Slowloris protection: a limited number of places for callers who have connected and not said anything useful yet.
//!
//! When all places are taken, the oldest one of the address with the most places gives way. So idle sockets cannot keep out
//! a new client, and one address cannot push out the clients of others. In a burst of clients, each would lose its place
//! before it could use it, and come again. So callers may wait a moment, while the holder has only just come.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rollcall_core::Count;
use rollcall_os::sockets::n_open_files;
use rollcall_platform::address_queues::network_of;
use rollcall_platform::metrics::Sources;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout, timeout_at};

/// Number of places for silent connections, for each place of the others.
pub(super) const SILENT_FACTOR: usize = 8;
/// Time that a caller gets for its handshake and first request, before those who wait may push it out.
const GRACE: Duration = Duration::from_secs(1);
/// Longest wait for a place. Clients give up after 3 s.
const ADMISSION_TIMEOUT: Duration = Duration::from_secs(2);

/// Places for connections without a request. Clones share the places.
#[derive(Clone, Debug)]
pub struct Newcomers {
    /// For connections that are silent, or wait for a place of the other kind. They cost little memory. Each accepted connection
    /// begins here, so a burst must fit in. Otherwise the burst pushes out clients whose requests wait in the kernel.
    pub(super) silent: Places,
    /// For connections that have begun a handshake or a request.
    pub(super) sending: Places,
    gave_way: Arc<Count>,
}

impl Newcomers {
    /// Creates `limit` places for connections that send, and more for silent ones.
    pub fn new(limit: usize) -> Self {
        let n_silent = (SILENT_FACTOR * limit).min(n_open_files() / 4).max(limit);
        let gave_way = Arc::<Count>::default();
        Newcomers {
            silent: Places::new(n_silent, gave_way.clone()),
            sending: Places::new(limit, gave_way.clone()),
            gave_way,
        }
    }

    /// The number of taken places.
    pub fn n_taken(&self) -> usize {
        self.silent.n_taken() + self.sending.n_taken()
    }

    /// Adds the number of newcomers to the metrics of the process.
    pub fn add_metrics(&self, sources: &Sources) {
        let newcomers = self.clone();
        sources.add(move |_, out| {
            out.gauge(
                "rollcall_newcomers",
                "Connections that have not sent a request yet (see newcomer_limit)",
                newcomers.n_taken(),
            );
            out.counter(
                "rollcall_newcomers_gave_way",
                "Connections without a request that were closed to make place for newer ones",
                &newcomers.gave_way,
            );
        });
    }
}

/// Places of one kind, also for the handshakes of members. Clones share the places.
#[derive(Clone, Debug)]
pub struct Places(Arc<PlaceTable>);

#[derive(Debug)]
struct PlaceTable {
    limit: usize,
    taken: Mutex<Taken>,
    /// Held by the first of those who wait.
    queue: tokio::sync::Mutex<()>,
    freed: Notify,
    gave_way: Arc<Count>,
}

/// The taken places of each address, by number. Older places have smaller numbers.
#[derive(Debug, Default)]
struct Taken {
    by_address: HashMap<IpAddr, BTreeMap<u64, (Instant, Arc<Notify>)>>,
    n_places: usize,
    next: u64,
}

/// A taken place. Dropping this value frees the place.
#[derive(Debug)]
pub struct Place {
    of: Places,
    address: IpAddr,
    number: u64,
    lost: Arc<Notify>,
}

impl Places {
    /// Creates `limit` places. `gave_way` counts the callers who lose theirs.
    pub fn new(limit: usize, gave_way: Arc<Count>) -> Self {
        Places(Arc::new(PlaceTable {
            limit,
            taken: Mutex::default(),
            queue: tokio::sync::Mutex::default(),
            freed: Notify::new(),
            gave_way,
        }))
    }

    /// The number of taken places.
    fn n_taken(&self) -> usize {
        self.0.taken.lock().n_places
    }

    /// As [`Places::place`], but first waits in turn for a place that is free or has had its grace.
    pub(super) async fn place_in_turn(&self, from: IpAddr) -> Place {
        let in_turn = async {
            let _first = self.0.queue.lock().await;
            while let Some(end) = self.grace_end(from) {
                let _ = timeout_at(end, self.0.freed.notified()).await;
            }
            self.place(from)
        };
        // Few callers wait, so the others need no room for this future.
        match self.grace_end(from) {
            Some(_) => Box::pin(timeout(ADMISSION_TIMEOUT, in_turn))
                .await
                .unwrap_or_else(|_| self.place(from)),
            None => self.place(from),
        }
    }

    /// Until when a caller from this address would push out one that has just come. An address that holds most of all places
    /// has no grace against others.
    fn grace_end(&self, from: IpAddr) -> Option<Instant> {
        let taken = self.0.taken.lock();
        if taken.n_places < self.0.limit {
            return None;
        }
        let (address, number) = taken.oldest()?;
        let places = taken.by_address.get(&address)?;
        let is_greedy = address != network_of(from) && places.len() > self.0.limit / 2;
        Some(places.get(&number)?.0 + GRACE).filter(|end| !is_greedy && *end > Instant::now())
    }

    /// Takes a place for a caller from this address. If all places are taken, another caller loses its place.
    pub fn place(&self, from: IpAddr) -> Place {
        let address = network_of(from);
        let lost = Arc::new(Notify::new());
        let mut taken = self.0.taken.lock();
        if taken.n_places >= self.0.limit
            && let Some((address, number)) = taken.oldest()
            && let Some(oldest) = taken.remove(address, number)
        {
            self.0.gave_way.add();
            oldest.notify_one();
        }
        let number = taken.next;
        taken.next += 1;
        taken.n_places += 1;
        let of_address = taken.by_address.entry(address).or_default();
        of_address.insert(number, (Instant::now(), lost.clone()));
        Place {
            of: self.clone(),
            address,
            number,
            lost,
        }
    }
}

impl Taken {
    /// The oldest place of the address that has the most places.
    fn oldest(&self) -> Option<(IpAddr, u64)> {
        let places = self.by_address.iter();
        let most = places.max_by_key(|(_, places)| (places.len(), Reverse(places.keys().next().copied())));
        most.and_then(|(address, places)| Some((*address, *places.keys().next()?)))
    }

    fn remove(&mut self, address: IpAddr, number: u64) -> Option<Arc<Notify>> {
        let places = self.by_address.get_mut(&address)?;
        let (_, removed) = places.remove(&number)?;
        if places.is_empty() {
            self.by_address.remove(&address);
        }
        self.n_places -= 1;
        Some(removed)
    }
}

impl Place {
    /// Is notified when a newer caller has got this place. The owner must then end at once.
    pub fn lost(&self) -> Arc<Notify> {
        self.lost.clone()
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.of.0.taken.lock().remove(self.address, self.number);
        self.of.0.freed.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    fn address(last: u8) -> IpAddr {
        IpAddr::from([10, 0, 0, last])
    }

    fn is_lost(place: &Place) -> bool {
        place.lost().notified().now_or_never().is_some()
    }

    #[test]
    fn the_oldest_place_gives_way_and_a_freed_one_is_used_first() {
        let newcomers = Places::new(2, Arc::default());
        let (first, second) = (newcomers.place(address(1)), newcomers.place(address(1)));
        let third = newcomers.place(address(1));
        assert_eq!([&first, &second, &third].map(is_lost), [true, false, false]);
        drop(second);
        let fourth = newcomers.place(address(1));
        assert_eq!([&third, &fourth].map(is_lost), [false, false]);
        drop((first, third, fourth));
        assert_eq!(newcomers.n_taken(), 0);
    }

    #[test]
    fn an_address_with_many_places_loses_its_own() {
        let newcomers = Places::new(4, Arc::default());
        let honest = newcomers.place(address(1));
        let mut idle = Vec::new();
        for _ in 0..20 {
            idle.push(newcomers.place(address(2)));
        }
        assert!(!is_lost(&honest));
        assert_eq!(idle.iter().filter(|place| is_lost(place)).count(), 17);
    }

    #[test]
    fn the_oldest_place_of_the_greediest_network_gives_way() {
        const PLACES: usize = 128;
        let places = Places::new(PLACES, Arc::default());
        let honest = places.place(address(1));
        let of_network = |n| IpAddr::from([0xfd00, 0, 0, 0, 0, 0, 0, n]);
        let silent: Vec<_> = (0..2 * PLACES as u16)
            .map(|n| places.place(of_network(n)))
            .collect();
        assert!(!is_lost(&honest));
        let lost: Vec<_> = silent.iter().map(is_lost).collect();
        assert_eq!(lost, [vec![true; PLACES + 1], vec![false; PLACES - 1]].concat());
        assert_eq!(places.n_taken(), PLACES);
        let same_machine = places.place(of_network(1));
        assert!(!is_lost(&same_machine));
        drop((silent, honest, same_machine));
        assert_eq!(places.n_taken(), 0);
    }

    #[test]
    fn one_network_of_ipv6_counts_as_one_address() {
        let of = |text: &str| network_of(text.parse().unwrap());
        assert_eq!(of("2001:db8::1"), of("2001:db8::ffff:1"));
        assert_ne!(of("2001:db8::1"), of("2001:db8:0:1::1"));
        assert_eq!(of("::ffff:10.0.0.1"), address(1));
    }

    /// Callers from these addresses come at once to four places, and each uses its place for `time`. Returns how many lose
    /// it, and the longest wait.
    async fn burst(addresses: impl Iterator<Item = u8>, time: Duration) -> (u64, Duration) {
        let (places, began) = (Places::new(4, Arc::default()), Instant::now());
        let come = async |last| {
            let (_place, waited) = (places.place_in_turn(address(last)).await, began.elapsed());
            tokio::time::sleep(time).await;
            waited
        };
        let waits = futures_util::future::join_all(addresses.map(come)).await;
        (places.0.gave_way.get(), waits.into_iter().max().unwrap())
    }

    #[tokio::test(start_paused = true)]
    async fn clients_of_a_burst_do_not_push_each_other_out() {
        let time = Duration::from_millis(100);
        assert_eq!(burst(0..40, time).await, (0, 9 * time));
        assert_eq!(burst([1; 40].into_iter(), time).await, (0, 9 * time));
    }

    #[tokio::test(start_paused = true)]
    async fn slow_callers_delay_others_briefly_and_those_of_one_address_delay_no_other() {
        let slow = Duration::from_mins(1);
        assert_eq!(burst(0..5, slow).await, (1, GRACE));
        assert_eq!(burst(0..40, slow).await, (36, ADMISSION_TIMEOUT));
        assert_eq!(
            burst([1, 1, 1, 1, 2].into_iter(), slow).await,
            (1, Duration::ZERO)
        );
    }
}
