//! Faults that overlap: all nodes restart with new addresses while links are cut, clocks step, and a process starves.

use super::network::Cuts;
use super::oracle::{Home, State};
use super::world::{Event, World};

/// All faults of a storm are over so long after its begin.
pub(super) const STORM: u64 = 170_000;

const HOUR: i64 = 3_600_000;
/// Members find out within this time that the clock of one is wrong, and refuse it.
const CLOCK_REFUSED: u64 = 1_000;

/// Links that are cut from one time to another, counted from the begin of the storm.
type Outage = (u64, u64, Cuts);

impl World {
    /// Plans all faults of the storm, and cuts the power.
    pub(super) fn storm(&mut self) {
        if !self.is_quiet() {
            return self.after(1_000, Event::Storm);
        }
        self.storm_until = self.now + STORM;
        let mut outages = Vec::new();
        for _ in 0..self.rng.u32(0..3) {
            let cuts = match self.rng.bool() {
                true => self.wanted.iter().flat_map(|n| self.cuts_around(*n)).collect(),
                false => self.some_cuts(),
            };
            let begin = self.rng.u64(0..20_000) * u64::from(self.rng.bool());
            outages.push((begin, begin + self.rng.u64(5_000..120_000), cuts));
        }
        if self.rng.bool() {
            outages.extend(self.plan_clock_step());
        }
        self.plan_outages(&outages);
        if self.rng.bool() {
            let (n, begin) = (self.some_node(), self.rng.u64(0..60_000));
            let until = self.now + begin + self.rng.u64(10_000..60_000);
            self.after(begin, Event::Starve(n, until));
        }
        self.restart_all();
        if self.rng.u32(0..3) == 0 {
            let again = self.rng.u64(56_000..70_000);
            self.after(again, Event::RestartAll);
        }
    }

    fn some_node(&mut self) -> usize {
        self.wanted[self.rng.usize(0..self.wanted.len())]
    }

    fn cuts_around(&self, n: usize) -> Cuts {
        let others = self.wanted.iter().filter(|m| **m != n);
        others.flat_map(|m| [(n, *m), (*m, n)]).collect()
    }

    /// Clocks go hours back or weeks ahead, and are corrected. Returns when a single node with such a clock is refused.
    fn plan_clock_step(&mut self) -> Option<Outage> {
        let by = [-8 * HOUR, 30 * 24 * HOUR][self.rng.usize(0..2)];
        let begin = self.rng.u64(0..80_000);
        let end = begin + self.rng.u64(3_000..60_000);
        let single = self.rng.bool().then(|| self.some_node());
        for n in single.map_or(self.wanted.clone(), |n| vec![n]) {
            self.after(begin, Event::StepClock(n, by));
            self.after(end, Event::StepClock(n, -by));
        }
        let noticed = begin + self.rng.u64(0..CLOCK_REFUSED);
        single.map(|n| (noticed, end, self.cuts_around(n)))
    }

    fn plan_outages(&mut self, outages: &[Outage]) {
        for at in outages.iter().flat_map(|(begin, end, _)| [*begin, *end]) {
            let lasting = outages
                .iter()
                .filter(|(begin, end, _)| (*begin..*end).contains(&at));
            let cuts = lasting.flat_map(|(.., cuts)| cuts.iter().copied()).collect();
            self.after(at, Event::Cut(cuts));
        }
    }

    /// All nodes end at one moment, and some lose their disks. They start together, or far apart.
    pub(super) fn restart_all(&mut self) {
        self.report.blackouts += 1;
        let (down, spread) = (self.rng.u64(500..15_000), [4_000, 40_000][self.rng.usize(0..2)]);
        self.lose_power(down, spread);
        // What the snapshots must bring back is for `snapshot_floor` to say.
        for (row, promise) in &mut self.oracle.rows {
            promise.replicated_at = None;
            let snapshots = self.slots.iter().filter_map(|slot| slot.snapshot.as_ref());
            let mut versions = snapshots.filter_map(|snapshot| snapshot.live_rows.get(row));
            let is_on_a_disk = versions.any(|since| promise.state == State::Alive { since: *since });
            // Heartbeats do not repeat a change that no disk has. They keep the earlier version.
            promise.is_contested |= !is_on_a_disk && !matches!(promise.home, Home::Connection(_));
        }
        self.clients_die(self.now + down, false);
    }

    /// A process gets little CPU time until then: it stands still for moments, too short for its clients to give it up.
    pub(super) fn starve(&mut self, n: usize, until: u64) {
        if self.now >= until {
            return;
        }
        let (stands, runs) = (self.rng.u64(50..1_200), self.rng.u64(5..100));
        if self.slots[n].node.is_some() {
            self.report.starved += 1;
            self.stand_still(n, stands);
        }
        self.after(stands + runs, Event::Starve(n, until));
    }
}
