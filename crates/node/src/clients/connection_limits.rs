//! Limits for the number of connections, in all and from one address.

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use rollcall_core::sync::Mutex;
use smol_str::SmolStr;

use crate::config::NodeConfig;

/// Counts connections against the limits. Addresses are counted only if there is a limit for each address.
#[derive(Debug)]
pub(super) struct Places {
    taken: Mutex<Taken>,
    total_max: usize,
    per_ip_max: usize,
}

#[derive(Debug)]
struct Taken {
    total: usize,
    by_ip: HashMap<SmolStr, usize, FixedState>,
}

impl Places {
    pub(super) fn new(config: &NodeConfig) -> Self {
        Places {
            taken: Mutex::new(Taken {
                total: 0,
                by_ip: HashMap::with_hasher(FixedState::with_seed(config.seed)),
            }),
            total_max: config.connection_limit,
            per_ip_max: config.connection_limit_per_ip,
        }
    }

    /// Takes a place for a connection from `ip`. Returns false when a limit is reached.
    pub(super) fn take(&self, ip: &SmolStr) -> bool {
        let mut taken = self.taken.lock();
        let is_over = |n: usize, max: usize| max > 0 && n >= max;
        let of_ip = taken.by_ip.get(ip).copied().unwrap_or(0);
        if is_over(taken.total, self.total_max) || is_over(of_ip, self.per_ip_max) {
            return false;
        }
        taken.total += 1;
        if self.per_ip_max > 0 {
            taken.by_ip.insert(ip.clone(), of_ip + 1);
        }
        true
    }

    /// Gives a place back.
    pub(super) fn free(&self, ip: &SmolStr) {
        let mut taken = self.taken.lock();
        taken.total = taken.total.saturating_sub(1);
        if let Some(n) = taken.by_ip.get_mut(ip) {
            *n -= 1;
            if *n == 0 {
                taken.by_ip.remove(ip);
            }
        }
    }
}
