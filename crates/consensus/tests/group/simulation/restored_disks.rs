//! Puts any subset of the disks back to earlier states. That loses writes, so `invariants.rs` does not hold. Instead:
//!
//! 1. The replicas end equal, or the difference is reported within five minutes.
//! 2. With a minority restored, the store takes writes, and has all that a majority of the disks still held.
//! 3. No store fails.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::FutureExt;
use tempfile::TempDir;
use tokio::time::{Instant, sleep};

use super::invariants::Rows;
use super::world::World;
use crate::net::put;

const REPORTED_WITHIN: Duration = Duration::from_mins(5);

/// A copy of a disk, and the rows that its node has shown.
type Volume = (TempDir, Rows);

impl World {
    pub(super) async fn restore_disks(mut self) {
        let volumes = self.write_and_take_snapshots().await;
        let mut nodes: Vec<usize> = self.nodes().collect();
        self.random.shuffle(&mut nodes);
        let restored = nodes[..self.random.usize(1..=nodes.len())].to_vec();
        let stopped = if self.random.u8(..4) > 0 {
            &nodes
        } else {
            &restored
        };
        for &node in stopped {
            self.stop(node).await;
        }
        for &node in &restored {
            let (disk, rows) = self.random.choice(&volumes[node]).unwrap();
            self.cluster.restore(node, disk);
            self.seen.lock().nodes[node].clone_from(rows);
        }
        let held = self.held_by_majority();
        self.random.shuffle(&mut nodes);
        let longest_gap = self.random.choice([1, 300, 3_000]).unwrap();
        for &node in &nodes {
            self.run(node).await;
            self.pause(0..longest_gap).await;
        }
        self.pause(0..3_000).await;
        self.stop_clients().await;

        let is_reported = self.ends_with_report().await;
        println!(
            "{} of {} restored, reported: {is_reported}",
            restored.len(),
            nodes.len()
        );
        if restored.len() * 2 < nodes.len() {
            self.check_kept(&held).await;
        }
        for node in nodes {
            assert_eq!(self.cluster.store(node).failed().now_or_never(), None);
            self.stop(node).await;
        }
    }

    /// Returns two volumes of each node. Some runs have further elections after them.
    async fn write_and_take_snapshots(&mut self) -> Vec<Vec<Volume>> {
        let mut volumes: Vec<Vec<Volume>> = self.nodes().map(|_| Vec::new()).collect();
        for _ in 0..2 {
            self.await_writes().await;
            for node in self.nodes() {
                // Time passes only while no thread writes a file, and no task runs during the copy.
                self.pause(1..100).await;
                let rows = self.seen.lock().nodes[node].clone();
                volumes[node].push((self.cluster.volume_snapshot(node), rows));
            }
        }
        for _ in 0..self.random.u8(..5).saturating_sub(2) {
            self.await_writes().await;
            if let Some(leader) = self.cluster.leader() {
                self.stop(leader).await;
                self.run(leader).await;
            }
        }
        self.await_writes().await;
        volumes
    }

    async fn await_writes(&mut self) {
        let goal = self.seen.lock().counts.acknowledged + self.random.u64(1..15);
        self.cluster
            .until(|| self.seen.lock().counts.acknowledged >= goal)
            .await;
    }

    fn held_by_majority(&self) -> Rows {
        let mut counts = BTreeMap::<_, usize>::new();
        for row in self.seen.lock().nodes.clone().into_iter().flatten() {
            *counts.entry(row).or_default() += 1;
        }
        counts.retain(|_, count| *count * 2 > self.nodes().len());
        counts.into_keys().collect()
    }

    /// Waits until all nodes have caught up, and those that report nothing are equal. A node that reports is excused, and so is a
    /// store that has too few others for a quorum.
    async fn ends_with_report(&self) -> bool {
        let deadline = Instant::now() + REPORTED_WITHIN;
        loop {
            sleep(Duration::from_secs(1)).await;
            let quiet: Vec<usize> = self
                .nodes()
                .filter(|node| !self.cluster.reports_divergence(*node))
                .collect();
            let mut is_settled = true;
            for &node in &quiet {
                is_settled &= self.cluster.store(node).catch_up().await.is_ok();
            }
            let rows = &self.seen.lock().nodes.clone();
            is_settled &= quiet.windows(2).all(|two| rows[two[0]] == rows[two[1]]);
            if is_settled || quiet.len() * 2 < rows.len() {
                return quiet.len() < rows.len();
            }
            let states = || Vec::from_iter(self.nodes().map(|node| self.cluster.status(node)));
            assert!(
                Instant::now() < deadline,
                "neither equal nor reported: {:?}",
                states()
            );
        }
    }

    async fn check_kept(&self, held: &Rows) {
        self.cluster.until(|| self.cluster.leader().is_some()).await;
        let leader = self.cluster.leader().unwrap();
        put(&self.cluster.store(leader), "afterwards", b"").await;
        let rows = &self.seen.lock().nodes[leader];
        let lost = held
            .iter()
            .find(|(name, version)| rows.get(*name) < Some(version));
        assert_eq!(lost, None, "a write of a majority is lost");
    }
}
