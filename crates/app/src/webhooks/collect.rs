//! Finds what has changed, and queues it. Each write has the messages together with the state that they report, so a new
//! leader neither misses a change nor makes a second event of it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use rollcall_api_types::webhooks::{WebhookEventType, WebhookFilter};
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::webhooks::{self as part, Checkpoint, Collection, Command, Message, Outcome};
use rollcall_core::registry::Service;
use rollcall_core::{Millis, Now, Registry};
use rollcall_node::MemberState;
use rollcall_webhooks::filter::{wants, watch};
use rollcall_webhooks::payload::Payload;
use rollcall_webhooks::state::{Reported, State, Subject};
use rollcall_webhooks::tracker::{Due, Tracker};
use sha2::{Digest, Sha256};
use tokio::time::sleep;
use tracing::{debug, warn};

use crate::application::Application;
use crate::store::documents::decode;
use crate::store::leadership::{Reads, while_leader};
use crate::webhooks::state::definition_of;
use crate::webhooks::{config_events, subject_events};

/// Largest number of subjects with events in one write.
const REPORT_BATCH: usize = 100;
/// The same for subjects without events.
const SILENT_BATCH: usize = 1000;
/// Longest time between two rounds that look at all services. They find the reported states that are to be forgotten.
const WHOLE_ROUNDS: Millis = Millis::secs(600);
/// Pause after a failure of the store.
const RETRY_BACKOFF: Duration = Duration::from_secs(1);

/// Why a round has broken off.
#[derive(Debug, thiserror::Error)]
enum RoundError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("another member has collected events meanwhile")]
    Overtaken,
}

/// The enabled webhooks.
#[derive(Clone)]
struct Receivers {
    ids: Vec<u64>,
    filters: Vec<WebhookFilter>,
}

impl Receivers {
    /// The ids of the webhooks whose filters match this event.
    fn matching_ids(&self, kind: WebhookEventType, name: Option<[&str; 3]>) -> Vec<u64> {
        let all = self.ids.iter().zip(&self.filters);
        all.filter(|(_, filter)| wants(filter, kind, name))
            .map(|(id, _)| *id)
            .collect()
    }
}

/// The filters whose subjects the reported states cover.
pub(super) fn scope_of(checkpoint: &Checkpoint) -> Result<Vec<WebhookFilter>, StoreError> {
    match checkpoint.scope.as_str() {
        "" => Ok(Vec::new()),
        scope => decode(scope, "the list of what webhooks watch"),
    }
}

/// Collects events whenever this node leads.
pub(super) async fn run(app: &Application) {
    loop {
        while_leader(app, Reads::Registry, Box::pin(collect(app))).await;
    }
}

async fn collect(app: &Application) -> ! {
    let mut kept = None;
    let mut has_warned = false;
    loop {
        sleep(app.webhooks().round()).await;
        match round(app, kept.take()).await {
            Ok(collector) => (kept, has_warned) = (collector, false),
            Err(RoundError::Store(error)) if !error.is_retryable() => {
                if !std::mem::replace(&mut has_warned, true) {
                    warn!(%error, "events for webhooks cannot be queued");
                }
                sleep(RETRY_BACKOFF).await;
            }
            Err(error) => debug!(%error, "events for webhooks are queued later"),
        }
    }
}

/// Returns the collector for the next round; `None` while there is nothing to watch or to forget.
async fn round(app: &Application, former: Option<Collector>) -> Result<Option<Collector>, RoundError> {
    let store = app.store();
    let (all, checkpoint) = store
        .read(|rows| Ok((part::all(rows)?, part::checkpoint(rows)?)))
        .await?;
    if all.is_empty() && checkpoint.scope.is_empty() {
        return Ok(None);
    }
    let enabled = all
        .iter()
        .map(|(webhook, _)| webhook)
        .filter(|webhook| webhook.is_enabled);
    let readable = enabled.filter_map(|webhook| Some((webhook.id, definition_of(webhook).ok()?.filter)));
    let (ids, filters) = readable.unzip();
    let receivers = Receivers { ids, filters };
    let mut collector = match former.filter(|former| former.checkpoint == checkpoint) {
        Some(former) => former,
        // The next round reads the webhooks again, now that this node has all of them.
        None => return Collector::load(app).await.map(Some),
    };
    if !all.is_empty() {
        collector.queue_configurations(app, &receivers).await?;
    }
    collector.queue_subjects(app, &receivers).await.map(Some)
}

/// The leader's copy of what the store says about the reports so far.
struct Collector {
    checkpoint: Checkpoint,
    tracker: Tracker,
    last_look: LastLook,
}

/// What the last round has seen of the registry.
#[derive(Default)]
struct LastLook {
    filters: Vec<WebhookFilter>,
    /// The result of [`Registry::changes`]; empty before the first round.
    changes: Vec<u64>,
    /// Monotonic time of the last round that has looked at all services.
    whole_at: Millis,
}

impl LastLook {
    /// The services that have changed since the last call; `None` when this round must look at all.
    fn changed(
        &mut self,
        registry: &Registry,
        filters: &[WebhookFilter],
        now: Millis,
    ) -> Option<Vec<Arc<Service>>> {
        let former = std::mem::replace(&mut self.changes, registry.changes());
        let is_valid = self.filters == filters && now.since(self.whole_at) < WHOLE_ROUNDS;
        let changed = is_valid.then(|| registry.changed_since(&former)).flatten();
        if changed.is_none() {
            (self.filters, self.whole_at) = (filters.to_vec(), now);
        }
        changed
    }
}

impl Collector {
    async fn load(app: &Application) -> Result<Self, RoundError> {
        let store = app.store();
        store.catch_up().await?;
        let mut tracker = Tracker::new(app.webhooks().settings.quiet);
        let loading = store.read(move |rows| {
            part::reported(rows, |subject, reported| {
                if let Some(subject) = Subject::decode(subject) {
                    tracker.set_reported(subject, Reported::decode(reported));
                }
            })?;
            let checkpoint = part::checkpoint(rows)?;
            Ok(Collector {
                checkpoint,
                tracker,
                last_look: LastLook::default(),
            })
        });
        Ok(loading.await?)
    }

    /// A collection that changes nothing yet.
    fn begin(&self) -> Collection {
        Collection {
            checkpoint: self.checkpoint.clone(),
            ..Collection::default()
        }
    }

    async fn commit(&mut self, app: &Application, collection: Collection) -> Result<(), RoundError> {
        let mut checkpoint = collection.checkpoint.clone();
        let Outcome::Done { .. } = app
            .webhooks()
            .write(Command::Collect(Box::new(collection)))
            .await?
        else {
            return Err(RoundError::Overtaken);
        };
        checkpoint.revision += 1;
        self.checkpoint = checkpoint;
        app.webhooks().queued.notify_one();
        Ok(())
    }

    /// Queues the entries that the history has now. Later ones wait, so that they cannot hold up the events of services.
    async fn queue_configurations(
        &mut self,
        app: &Application,
        receivers: &Receivers,
    ) -> Result<(), RoundError> {
        let end = config_events::end(app).await?;
        while self.checkpoint.cursor < end {
            let mut collection = self.begin();
            let (events, cursor) = config_events::read(app, self.checkpoint.cursor..end).await?;
            collection.checkpoint.cursor = cursor;
            for event in events {
                let names = event
                    .keys
                    .iter()
                    .map(|key| [&*key.namespace, &key.group, &key.data_id]);
                let ids = names.flat_map(|name| receivers.matching_ids(event.kind, Some(name)));
                let mut ids = Vec::from_iter(BTreeSet::from_iter(ids));
                ids.retain(|id| *id < event.version);
                let message = message(event.id, &event.payload, None, app.executor().now());
                collection
                    .messages
                    .extend((!ids.is_empty()).then_some((message, ids)));
            }
            self.commit(app, collection).await?;
        }
        Ok(())
    }

    async fn queue_subjects(mut self, app: &Application, receivers: &Receivers) -> Result<Self, RoundError> {
        let (application, filters) = (app.clone(), receivers.filters.clone());
        let looking = app
            .scans()
            .run(move |_| (self.look(&application, &filters), self));
        let (due, mut collector) = looking.await;
        let (reports, silent): (Vec<_>, Vec<_>) = due.into_iter().partition(|(due, _)| *due == Due::Report);
        for batch in silent.chunks(SILENT_BATCH) {
            collector.queue(app, receivers, batch).await?;
        }
        let scope = match receivers.filters.as_slice() {
            [] => String::new(),
            filters => serde_json::to_string(filters).unwrap_or_default(),
        };
        if scope != collector.checkpoint.scope {
            let mut collection = collector.begin();
            collection.checkpoint.scope = scope;
            collector.commit(app, collection).await?;
        }
        for batch in reports.chunks(REPORT_BATCH) {
            collector.queue(app, receivers, batch).await?;
        }
        Ok(collector)
    }

    /// Shows the tracker the watched members, and the watched services that may have something due, and returns what is due.
    fn look(&mut self, app: &Application, filters: &[WebhookFilter]) -> Vec<(Due, Subject)> {
        let (node, now, tracker) = (app.executor().node(), app.executor().now(), &mut self.tracker);
        let registry = node.registry();
        let mut changed = self.last_look.changed(registry, filters, now.mono);
        match &mut changed {
            Some(changed) => changed.extend(tracker.open_services().filter_map(|key| registry.service(key))),
            None => tracker.open_all(),
        }
        let see = |service: &Arc<Service>| {
            let subject = Subject::Service(service.key.clone());
            if watch(filters, &subject) {
                let view = service.view();
                let state = || State::of_service(view.instances().map(|instance| &**instance));
                tracker.see(subject, view.version(), now, state);
            }
        };
        match changed {
            Some(changed) => changed.iter().for_each(see),
            None => registry.services().each(see),
        }
        for member in node.reports.members(now) {
            let subject = Subject::Member(member.address);
            let is_up = match member.state {
                MemberState::Up => true,
                MemberState::Down => false,
                // Neither is sure yet.
                _ => tracker
                    .reported(&subject)
                    .is_none_or(|reported| reported.state.n_usable > 0),
            };
            if watch(filters, &subject) {
                tracker.see(subject, is_up.into(), now, || State::of_member(is_up));
            }
        }
        // This round replaces the list, so an error does not last.
        let scope = scope_of(&self.checkpoint).unwrap_or_else(|error| {
            warn!(%error, "webhooks take the present states as reported");
            Vec::new()
        });
        tracker.end_round(
            now,
            |subject| watch(filters, subject),
            |subject| watch(&scope, subject),
        )
    }

    /// Does what is due in one write.
    async fn queue(
        &mut self,
        app: &Application,
        receivers: &Receivers,
        batch: &[(Due, Subject)],
    ) -> Result<(), RoundError> {
        let known = |(due, subject): &(Due, Subject)| {
            (
                *due,
                subject.clone(),
                self.tracker.reported(subject),
                self.tracker.seen(subject),
            )
        };
        let batch: Vec<_> = batch.iter().map(known).collect();
        let (application, receivers, mut collection) = (app.clone(), receivers.clone(), self.begin());
        let making = app.scans().run(move |_| {
            let (mut states, wall) = (Vec::new(), application.executor().now().wall);
            for (due, subject, reported, seen) in batch {
                let next = match due {
                    Due::Forget => None,
                    Due::Adopt => Reported::adopted(seen, wall),
                    Due::Report => report(
                        &application,
                        &receivers,
                        &subject,
                        reported,
                        seen,
                        &mut collection,
                    ),
                };
                collection
                    .states
                    .push((subject.encode(), next.as_ref().map(Reported::encode)));
                states.push((subject, next));
            }
            (collection, states)
        });
        let (collection, states) = making.await;
        self.commit(app, collection).await?;
        for (subject, reported) in states {
            self.tracker.set_reported(subject, reported);
        }
        Ok(())
    }
}

/// Adds the messages about a subject to `collection`, and returns what is reported then.
fn report(
    app: &Application,
    receivers: &Receivers,
    subject: &Subject,
    reported: Option<Reported>,
    seen: State,
    collection: &mut Collection,
) -> Option<Reported> {
    let (before, now) = (reported.unwrap_or_default(), app.executor().now());
    let (state, addresses) = subject_events::present(app, subject, seen);
    let (kinds, next) = before.followed_by(subject, state, now.wall);
    for kind in kinds {
        let ids = receivers.matching_ids(kind, subject.name());
        if !ids.is_empty() {
            let payload = subject_events::payload(app, kind, subject, before, state, &addresses);
            let id = format!(
                "msg_{:x}r{:x}n{:x}",
                now.wall.0,
                collection.checkpoint.revision,
                collection.messages.len()
            );
            let is_replaced = kind == WebhookEventType::ServiceChanged;
            let topic = is_replaced.then(|| Sha256::digest(subject.encode()).first_chunk().copied());
            collection
                .messages
                .push((message(id, &payload, topic.flatten(), now), ids));
        }
    }
    next
}

fn message(id: String, payload: &Payload, topic: Option<[u8; 16]>, now: Now) -> Message {
    Message {
        id,
        time: now.earliest().0,
        topic,
        body: serde_json::to_string(payload).unwrap_or_default(),
    }
}
