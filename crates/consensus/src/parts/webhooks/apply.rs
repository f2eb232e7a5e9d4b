//! What each command changes.

use std::collections::{BTreeMap, VecDeque};
use std::ops::ControlFlow;

use super::queue::Queue;
use super::rows::{Attempt, Checkpoint, Kind, Webhook, read, write};
use super::{Collection, Command, Effect, MAX_WEBHOOKS, N_ATTEMPTS, Outcome, Waiting};
use crate::parts::configurations::first_number;
use crate::parts::table_numbers::WEBHOOKS;
use crate::tables::Tables;

const DONE: Outcome = Outcome::Done { n_dropped: 0 };

impl Command {
    /// Does what the command says.
    pub(in crate::parts) fn apply(self, tables: &mut Tables<'_>) -> Outcome {
        let outcome = match self {
            Command::Put {
                name,
                definition,
                is_enabled,
                base,
                time,
            } => {
                let new = Webhook {
                    name,
                    id: tables.version(),
                    version: tables.version(),
                    created: time,
                    is_enabled,
                    definition,
                };
                Some(put(tables, new, base))
            }
            Command::Remove(name) => remove(tables, &name),
            Command::Collect(collection) => Some(collect(tables, *collection)),
            Command::Settle {
                name,
                version,
                attempt,
                effect,
            } => settle(tables, &name, version, attempt, effect),
            Command::Expire { id, before, time } => Queue::open(tables, id).map(|mut queue| {
                let n_dropped = queue.drop_while(tables, time, |_, message| message.time < before);
                queue.save(tables);
                Outcome::Done { n_dropped }
            }),
            Command::Skip {
                name,
                version,
                event,
                time,
                not_before,
            } => skip(tables, &name, version, event, time, not_before),
        };
        outcome.unwrap_or(Outcome::Missing)
    }
}

fn put(tables: &mut Tables<'_>, mut new: Webhook, base: Option<u64>) -> Outcome {
    let key = Kind::Webhook.key(new.name.as_bytes());
    let former: Option<Webhook> = read(tables, &key);
    if base.is_some_and(|base| base != former.as_ref().map_or(0, |former| former.version)) {
        return Outcome::Conflict;
    }
    match (former, n_webhooks(tables)) {
        (Some(former), _) => (new.id, new.created) = (former.id, former.created),
        (None, MAX_WEBHOOKS..) => return Outcome::TooMany,
        // Nobody has followed the history so far.
        (None, 0) => {
            let mut checkpoint = checkpoint(tables);
            checkpoint.cursor = first_number(tables.version());
            advance(tables, checkpoint);
        }
        (None, _) => {}
    }
    let mut queue = Queue::open(tables, new.id).unwrap_or(Queue::empty(new.id));
    (queue.progress.n_failures, queue.progress.not_before) = (0, 0);
    queue.save(tables);
    write(tables, &key, &new);
    DONE
}

fn remove(tables: &mut Tables<'_>, name: &str) -> Option<Outcome> {
    let key = Kind::Webhook.key(name.as_bytes());
    let Webhook { id, .. } = read(tables, &key)?;
    Queue::empty(id).remove_while(tables, |_, _| true);
    for key in [
        key,
        Kind::Progress.key_of(id, &[]),
        Kind::Attempts.key_of(id, &[]),
    ] {
        tables.remove(WEBHOOKS, &key);
    }
    Some(DONE)
}

fn collect(tables: &mut Tables<'_>, collection: Collection) -> Outcome {
    if collection.checkpoint.revision != checkpoint(tables).revision {
        return Outcome::Conflict;
    }
    advance(tables, collection.checkpoint);
    for (subject, state) in collection.states {
        match state {
            Some(state) => tables.put(WEBHOOKS, &Kind::Reported.key(&subject), state),
            None => tables.remove(WEBHOOKS, &Kind::Reported.key(&subject)),
        }
    }
    let (mut queues, mut n_dropped) = (BTreeMap::new(), 0);
    for (message, ids) in collection.messages {
        for id in ids {
            if let Some(queue) = queues.entry(id).or_insert_with(|| Queue::open(tables, id)) {
                n_dropped += queue.push(tables, &message);
            }
        }
    }
    for queue in queues.into_values().flatten() {
        queue.save(tables);
    }
    Outcome::Done { n_dropped }
}

fn settle(
    tables: &mut Tables<'_>,
    name: &str,
    version: u64,
    attempt: Attempt,
    effect: Effect,
) -> Option<Outcome> {
    let key = Kind::Webhook.key(name.as_bytes());
    // A younger webhook of this name is another one.
    let mut webhook = read::<Webhook>(tables, &key).filter(|webhook| webhook.id <= version)?;
    let mut queue = Queue::open(tables, webhook.id)?;
    let attempts_key = Kind::Attempts.key_of(webhook.id, &[]);
    let mut attempts: VecDeque<Attempt> = read(tables, &attempts_key).unwrap_or_default();
    if attempts.contains(&attempt) {
        return Some(DONE);
    }
    attempts.push_front(attempt);
    attempts.truncate(N_ATTEMPTS);
    write(tables, &attempts_key, &attempts);
    match effect {
        Effect::Delivered {
            below,
            n_dropped,
            not_before,
        } => {
            queue.remove_while(tables, |number, _| number < below);
            queue.progress.n_dropped_told = queue.progress.n_dropped_told.max(n_dropped);
            (queue.progress.n_failures, queue.progress.not_before) = (0, not_before);
        }
        Effect::None => {}
        // The failure may be one of a URL that is corrected now.
        _ if webhook.version != version => {}
        Effect::Failed {
            n_failures,
            not_before,
        } => (queue.progress.n_failures, queue.progress.not_before) = (n_failures, not_before),
        Effect::Gone => {
            (webhook.is_enabled, webhook.version) = (false, tables.version());
            write(tables, &key, &webhook);
        }
    }
    queue.save(tables);
    Some(DONE)
}

fn skip(
    tables: &mut Tables<'_>,
    name: &str,
    version: u64,
    event: Waiting,
    time: u64,
    not_before: u64,
) -> Option<Outcome> {
    let key = Kind::Webhook.key(name.as_bytes());
    let mut webhook: Webhook = read(tables, &key)?;
    let mut queue = Queue::open(tables, webhook.id)?;
    let n_dropped = match event {
        _ if webhook.version != version => return Some(Outcome::Conflict),
        Waiting::Message(number) if queue.drop_while(tables, time, |at, _| at == number) == 1 => 1,
        Waiting::Notice(count) if count > queue.progress.n_dropped_told => {
            queue.progress.n_dropped_told = count;
            0
        }
        _ => return Some(Outcome::Conflict),
    };
    (queue.progress.n_failures, queue.progress.not_before) = (0, not_before);
    queue.save(tables);
    // An attempt with this event may be on its way, and its failure must not start another pause.
    webhook.version = tables.version();
    write(tables, &key, &webhook);
    Some(Outcome::Done { n_dropped })
}

fn n_webhooks(tables: &mut Tables<'_>) -> usize {
    let mut count = 0;
    tables.scan(WEBHOOKS, &Kind::Webhook.key(&[]), |_, _| {
        count += 1;
        ControlFlow::Continue(())
    });
    count
}

fn checkpoint(tables: &mut Tables<'_>) -> Checkpoint {
    read(tables, &Kind::Checkpoint.key(&[])).unwrap_or_default()
}

/// Writes the checkpoint with the next revision.
fn advance(tables: &mut Tables<'_>, mut checkpoint: Checkpoint) {
    checkpoint.revision += 1;
    write(tables, &Kind::Checkpoint.key(&[]), &checkpoint);
}
