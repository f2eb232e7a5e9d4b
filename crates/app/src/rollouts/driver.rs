//! The tasks of the leader. Each open rollout has three loops: a slow one surveys listeners and health paths, one collects
//! traces, and a quick one reads events and decides. So no large survey and no hanging probe delays a withdrawal.

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use rollcall_api_types::Time;
use rollcall_api_types::events::{Event, EventFilter};
use rollcall_api_types::rollouts::RolloutState;
use rollcall_configs::writer::Writer;
use rollcall_core::{ConfigurationKey, Millis};
use rollcall_rollout::{Clocks, EVENT_KINDS, Rollout, Watch, WatchedServices};
use tokio::time::sleep;
use tracing::debug;

use crate::application::Application;
use crate::events::convert;
use crate::events::history::{self, EventSearch, MAX_EVENTS};
use crate::rollouts::state::{StoredRollout, clocks};
use crate::rollouts::survey::{self, Probing};
use crate::rollouts::traces::TracesHere;
use crate::rollouts::transition;
use crate::store::leadership::{Reads, while_leader};

/// Longest time between two decisions. New events bring one at once.
const TICK: Duration = Duration::from_millis(50);
/// Time between two questions for traces.
const TRACE_POLL_INTERVAL: Duration = Duration::from_millis(150);
/// Pause after a failure.
const RETRY_BACKOFF: Duration = Duration::from_millis(250);
/// Time between two looks for old rollouts.
const CLEANING: Duration = Duration::from_hours(1);
/// Time for which a rollout stays after its end.
const ENDED_TTL: Millis = Millis(7 * 86_400_000);
/// An event may arrive so many milliseconds after its time.
const LATENESS: u64 = 10_000;

/// Drives the open rollouts whenever this node leads the store. Runs until it is dropped.
#[inline(never)]
pub fn run(app: Application) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        loop {
            while_leader(&app, Reads::Registry, Box::pin(drive_all(&app))).await;
            app.rollouts().watches.lock().clear();
        }
    })
}

async fn drive_all(app: &Application) -> ! {
    let rollouts = app.rollouts();
    let mut drivers = FuturesUnordered::new();
    loop {
        let oldest = Time(app.executor().now().cutoff(ENDED_TTL).0);
        for stored in rollouts.all() {
            if stored.rollout.state.has_ended() && stored.rollout.changed >= oldest {
                continue;
            }
            rollouts.watches.lock().entry(stored.row.id).or_insert_with(|| {
                let driver = Driver {
                    app: app.clone(),
                    key: stored.key().clone(),
                    id: stored.row.id,
                    services: survey::services(stored.key().namespace(), &stored.rollout),
                    watch: Arc::default(),
                };
                let watch = driver.watch.clone();
                drivers.push(driver.run(stored.clone()));
                watch
            });
        }
        tokio::select! {
            () = rollouts.rows.changed() => {}
            () = sleep(CLEANING) => {}
            Some(id) = drivers.next() => drop(rollouts.watches.lock().remove(&id)),
        }
    }
}

/// Drives one rollout for one term.
struct Driver {
    app: Application,
    key: ConfigurationKey,
    id: u64,
    services: WatchedServices,
    watch: Arc<Mutex<Watch>>,
}

impl Driver {
    /// Drives an open rollout, or removes an old one. Returns its id.
    async fn run(self, stored: Arc<StoredRollout>) -> u64 {
        if !stored.rollout.state.has_ended() {
            tokio::select! {
                () = self.survey() => {}
                () = self.trace() => {}
                () = self.decide() => {}
            }
        } else if !transition::forget(&self.app, &stored).await.unwrap_or(false) {
            sleep(RETRY_BACKOFF).await;
        }
        self.id
    }

    /// The rollout, while it is open.
    fn current(&self) -> Option<Arc<StoredRollout>> {
        let stored = self.app.rollouts().get(&self.key)?;
        let is_open = stored.row.id == self.id && !stored.rollout.state.has_ended();
        is_open.then_some(stored)
    }

    async fn survey(&self) {
        let app = &self.app;
        while let Some(stored) = self.current() {
            let rollout = &stored.rollout;
            let mut pause = (rollout.plan.wait.0 / 8).clamp(200, 1000);
            if rollout.is_served() {
                let probing = match self.watch.lock().must_look_ahead(rollout, self.now().mono) {
                    true => Probing::Ahead,
                    false => Probing::Chosen,
                };
                let survey = survey::take(app, &stored.contents(), rollout, probing).await;
                // Many listeners take long to list.
                pause += survey.n_listeners() as u64 / 10;
                if let Some(current) = self.current() {
                    self.watch.lock().observe(&current.rollout, survey, self.now());
                }
            }
            sleep(Duration::from_millis(pause)).await;
        }
        // The loop that decides may still wait for its last write.
        std::future::pending().await
    }

    async fn trace(&self) {
        let mut question = TracesHere::of(self.id);
        loop {
            let new = question.collect(&self.app).await;
            if let Some(stored) = self.current() {
                let mut watch = self.watch.lock();
                watch.note_supposed_moves(&stored.rollout, &new.supposed_moves);
                watch.note_traces(&stored.rollout, &new.traces, new.complete_until, self.now());
            }
            sleep(TRACE_POLL_INTERVAL).await;
        }
    }

    fn now(&self) -> Clocks {
        clocks(self.app.executor().now())
    }

    async fn decide(&self) {
        let (app, mut position, mut news) = (&self.app, None, self.app.events().subscribe());
        while let Some(stored) = self.current() {
            position = self.read_events(&stored.rollout, position).await;
            // The other loops may have shown the watch a newer state meanwhile.
            let Some(stored) = self.current() else { return };
            let next = self.watch.lock().decide(&stored.rollout, self.now());
            // Without all events, a rollout may stop, but not go on.
            let goes_on =
                |next: &Rollout| matches!(next.state, RolloutState::Running | RolloutState::Promoted);
            if let Some(next) = next.filter(|next| position.is_some() || !goes_on(next))
                && let Err(error) = transition::commit(app, &stored, &next, &Writer::exempt(None)).await
            {
                debug!(configuration = %self.key, %error, "a rollout changes later");
                app.rollouts().counts.failures.add();
                sleep(RETRY_BACKOFF).await;
            }
            tokio::select! {
                () = sleep(if position.is_some() { TICK } else { RETRY_BACKOFF }) => {}
                Ok(()) = news.changed(), if position.is_some() => {}
            }
        }
    }

    /// Notes the events after a position of the live feed, or else all of the step. Returns the next position, unless some
    /// events are missing.
    async fn read_events(&self, rollout: &Rollout, position: Option<u64>) -> Option<u64> {
        let live = self.app.events().live();
        let news = |position| Some((position, live.after(position).ok()?));
        let (position, records) = match position.and_then(news) {
            Some(news) => news,
            None => {
                let head = live.head();
                news(self.read_history(rollout).await.then_some(head)?)?
            }
        };
        // They have just happened, whatever the clocks of other members say.
        let time = self.now().wall.max(rollout.changed);
        for record in records.iter().filter(|record| EVENT_KINDS.contains(&record.kind)) {
            self.note(&Event {
                time,
                ..convert::event(record)
            });
        }
        Some(position + records.len() as u64)
    }

    fn note(&self, event: &Event) {
        if let Some(stored) = self.current() {
            self.watch
                .lock()
                .note(&stored.rollout, &self.services, event, self.now());
        }
    }

    /// Returns false when a member that does not respond may have further events.
    async fn read_history(&self, rollout: &Rollout) -> bool {
        let since = rollout.judged_until;
        let mut search = EventSearch {
            filter: EventFilter {
                kind: EVENT_KINDS.to_vec(),
                ..EventFilter::default()
            },
            times: vec![(
                Time(since.0.saturating_sub(LATENESS)),
                convert::time(self.app.events().horizon()),
            )],
            before: None,
            limit: MAX_EVENTS,
            each: None,
        };
        let mut is_whole = true;
        loop {
            let found = history::search(&self.app, &survey::cluster(), search.clone()).await;
            found.events.iter().rev().for_each(|event| self.note(event));
            match found
                .gaps
                .iter()
                .map(|gap| gap.to)
                .chain(found.begins)
                .max()
                .filter(|to| *to > since)
            {
                Some(to) if found.missing.is_empty() => self.watch.lock().note_gap(to),
                gap => is_whole &= gap.is_none(),
            }
            if found.reached.is_none() {
                return is_whole;
            }
            search.before = found.reached;
        }
    }
}
