//! The time of the nodes of one file. It passes while the replay waits or listens, and hardly while a request is served.
//!
//! Recorded clients send no heartbeats, and do not fetch what they are notified of. In real time, a slow machine would let
//! instances expire and reminders come in the wrong case.

use std::pin::pin;
use std::time::Duration;

use anyhow::Result;
use cluster_tests::wall_clock::WallClock;
use tokio::time::{Instant, timeout};

/// Time that nodes get at once while the replay waits. So their time also stops when the replay is not scheduled.
const STEP_INTERVAL: Duration = Duration::from_millis(50);
/// Time that nodes get at full speed for a request.
const REQUEST_DURATION: Duration = Duration::from_millis(10);

/// The monotonic clock of the nodes.
#[derive(Clone, Debug)]
pub(crate) struct NodeClock(pub(crate) WallClock);

impl NodeClock {
    pub(crate) fn now(&self) -> Instant {
        Instant::now() - self.0.lag()
    }

    pub(crate) fn begin_request(&self) -> Result<()> {
        self.0.run_for(REQUEST_DURATION)
    }

    /// Lets time pass until `work` is done. Returns `None` if this clock reaches the deadline first.
    pub(crate) async fn run_until<T>(
        &self,
        deadline: Instant,
        work: impl Future<Output = T>,
    ) -> Result<Option<T>> {
        let mut work = pin!(work);
        loop {
            let step = deadline.saturating_duration_since(self.now()).min(STEP_INTERVAL);
            self.0.run_for(step)?;
            let done = timeout(step, &mut work).await.ok();
            if done.is_some() || step.is_zero() {
                return Ok(done);
            }
        }
    }

    /// Lets time pass until `work` is done, which has its own time limit.
    pub(crate) async fn run_during<T>(&self, work: impl Future<Output = Result<T>>) -> Result<T> {
        let mut work = pin!(work);
        loop {
            if let Some(done) = self.run_until(self.now() + STEP_INTERVAL, &mut work).await? {
                return done;
            }
        }
    }

    pub(crate) async fn sleep_until(&self, end: Instant) -> Result<()> {
        self.run_until(end, std::future::pending::<()>()).await.map(drop)
    }

    pub(crate) async fn sleep(&self, time: Duration) -> Result<()> {
        self.sleep_until(self.now() + time).await
    }
}

#[cfg(all(test, feature = "extended"))]
mod tests {
    use cluster_tests::cluster::SOON;
    use cluster_tests::wait::try_eventually;
    use cluster_tests::{Cluster, speed};

    use super::*;

    #[tokio::test]
    async fn an_instance_expires_only_while_the_replay_waits() -> Result<()> {
        const REGISTER: &str = "POST /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=80&metadata=\
            preserved.heart.beat.interval%3D500,preserved.heart.beat.timeout%3D2000,preserved.ip.delete.timeout%3D2000";
        let clock = NodeClock(WallClock::prepare()?);
        let cluster = Cluster::builder(1).clock(0, &clock.0).start().await;
        let http = cluster.node(0).http();
        let service = cluster_tests::Service::new("s");
        clock.begin_request()?;
        http.call(REGISTER).await?.ok()?;
        tokio::time::sleep(Duration::from_secs(5)).await; // A stall of the replay.
        http.list(&service).await?.expect(&["10.0.0.1:80"])?;
        let has_expired = || async { http.list(&service).await?.expect(&[""; 0]) };
        clock
            .run_during(try_eventually(speed::deadline(SOON), has_expired))
            .await
    }
}
