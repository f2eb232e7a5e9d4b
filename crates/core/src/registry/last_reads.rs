//! When, and from where, the list of a service was last read.

use std::net::IpAddr;
use std::sync::atomic::{AtomicU32, Ordering};

use crate::clock::Millis;
use crate::sync::Mutex;

/// How a list is read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the names of protocols")]
pub enum ReadOver {
    Http,
    Grpc,
    Dns,
}

impl ReadOver {
    const ALL: [ReadOver; 3] = [ReadOver::Http, ReadOver::Grpc, ReadOver::Dns];
}

/// The last read for each protocol, to the second. All further reads in that second cost one atomic load.
#[derive(Debug, Default)]
pub struct LastReads {
    /// Wall times in seconds; 0 for never.
    seconds: [AtomicU32; 3],
    addresses: Mutex<Option<Box<[IpAddr; 3]>>>,
}

impl LastReads {
    /// Notes a read at this wall time.
    #[inline]
    pub fn note(&self, over: ReadOver, from: IpAddr, wall: Millis) {
        let second = u32::try_from(wall.0 / 1_000).unwrap_or(u32::MAX);
        if self.seconds[over as usize].load(Ordering::Relaxed) != second {
            self.renew(over, from, second);
        }
    }

    #[cold]
    fn renew(&self, over: ReadOver, from: IpAddr, second: u32) {
        let mut addresses = self.addresses.lock();
        addresses.get_or_insert_with(|| Box::new([from; 3]))[over as usize] = from;
        self.seconds[over as usize].store(second, Ordering::Relaxed);
    }

    /// Protocol, address and wall time of the reads that there have been.
    pub fn all(&self) -> Vec<(ReadOver, IpAddr, Millis)> {
        let addresses = self.addresses.lock();
        let reads = ReadOver::ALL.into_iter().filter_map(|over| {
            let second = self.seconds[over as usize].load(Ordering::Relaxed);
            let from = addresses.as_ref().filter(|_| second > 0)?[over as usize];
            Some((over, from, Millis::secs(second.into())))
        });
        reads.collect()
    }
}
