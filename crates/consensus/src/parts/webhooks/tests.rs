//! Tests of the commands about webhooks, on rows in memory.

use super::*;
use crate::tables::{MemoryRows, Tables};

const DONE: Outcome = Outcome::Done { n_dropped: 0 };

#[derive(Default)]
struct Store {
    rows: MemoryRows,
    version: u64,
}

impl Store {
    /// A store with the webhook `a`, whose id is 1.
    fn new() -> Store {
        let mut store = Store::default();
        assert_eq!(store.put("a", Some(0)), DONE);
        store
    }

    fn apply(&mut self, command: Command) -> Outcome {
        self.version += 1;
        command.apply(&mut Tables::new(&mut self.rows, self.version))
    }

    fn put(&mut self, name: &str, base: Option<u64>) -> Outcome {
        self.apply(Command::Put {
            name: name.into(),
            definition: Secret("{}".into()),
            is_enabled: true,
            base,
            time: 5,
        })
    }

    fn push(&mut self, messages: impl IntoIterator<Item = Message>) -> Outcome {
        self.apply(Command::Collect(Box::new(Collection {
            checkpoint: checkpoint(&self.rows).unwrap(),
            states: Vec::new(),
            messages: messages.into_iter().map(|message| (message, vec![1])).collect(),
        })))
    }

    fn settle(&mut self, version: u64, time: u64, effect: Effect) -> Outcome {
        let attempt = Attempt {
            time,
            took: 1,
            node: "n:1".into(),
            event_id: "e".into(),
            event_type: "t".into(),
            n_events: 1,
            status: None,
            error: None,
        };
        self.apply(Command::Settle {
            name: "a".into(),
            version,
            attempt,
            effect,
        })
    }

    fn a(&self) -> (Webhook, Progress) {
        find(&self.rows, "a").unwrap().unwrap()
    }

    /// The times of the messages that wait.
    fn waiting(&self) -> Vec<u64> {
        let messages = queued(&self.rows, 1, usize::MAX).unwrap();
        let n_bytes: usize = messages.iter().map(|(_, message)| message.body.len()).sum();
        let (_, progress) = self.a();
        assert_eq!(
            (progress.n_queued, progress.n_bytes),
            (messages.len() as u64, n_bytes as u64)
        );
        messages.iter().map(|(_, message)| message.time).collect()
    }
}

fn message(time: u64, topic: Option<u8>) -> Message {
    Message {
        id: time.to_string(),
        time,
        topic: topic.map(|topic| [topic; 16]),
        body: "body".into(),
    }
}

fn delivered(below: u64) -> Effect {
    Effect::Delivered {
        below,
        n_dropped: 0,
        not_before: 0,
    }
}

#[test]
fn a_change_needs_the_present_version_and_keeps_the_queue() {
    let mut store = Store::new();
    store.push([message(1, None)]);
    assert_eq!(store.put("a", Some(0)), Outcome::Conflict);
    assert_eq!(store.put("a", Some(1)), DONE);
    assert_eq!(store.put("a", Some(1)), Outcome::Conflict);
    assert_eq!((store.a().0.id, store.waiting()), (1, vec![1]));
}

#[test]
fn the_number_of_webhooks_is_limited() {
    let mut store = Store::new();
    for number in 1..MAX_WEBHOOKS {
        assert_eq!(store.put(&number.to_string(), None), DONE);
    }
    assert_eq!(store.put("more", None), Outcome::TooMany);
    assert_eq!(store.put("a", None), DONE);
}

#[test]
fn a_former_leader_cannot_report_a_change_again() {
    let mut store = Store::new();
    let command = Command::Collect(Box::new(Collection {
        checkpoint: checkpoint(&store.rows).unwrap(),
        states: vec![(b"s".into(), Some(b"1".into()))],
        messages: vec![(message(1, None), vec![1, 99])],
    }));
    assert_eq!(store.apply(command.clone()), DONE);
    assert_eq!(store.apply(command), Outcome::Conflict);
    let mut states = Vec::new();
    reported(&store.rows, |subject, state| {
        states.push([subject, state].concat())
    })
    .unwrap();
    assert_eq!((states, store.waiting()), (vec![b"s1".to_vec()], vec![1]));
}

#[test]
fn a_newer_message_replaces_the_waiting_one_of_its_topic_and_outlasts_its_delivery() {
    let mut store = Store::new();
    store.push([message(1, Some(7)), message(2, None), message(3, Some(8))]);
    assert_eq!(store.push([message(4, Some(7))]), DONE);
    assert_eq!(store.waiting(), [2, 3, 4]);
    store.settle(1, 1, delivered(1));
    assert_eq!(store.waiting(), [2, 3, 4]);
    store.settle(1, 2, delivered(3));
    store.push([message(5, Some(8)), message(6, Some(7))]);
    assert_eq!(store.waiting(), [5, 6]);
}

#[test]
fn a_full_queue_drops_its_oldest_messages_and_counts_them() {
    let mut store = Store::new();
    let outcome = store.push((0..MAX_QUEUED + 3).map(|time| message(time, None)));
    assert_eq!(outcome, Outcome::Done { n_dropped: 3 });
    assert_eq!(store.waiting(), Vec::from_iter(3..MAX_QUEUED + 3));
    let large = |time| Message {
        body: "x".repeat(MAX_QUEUED_BYTES as usize / 2),
        ..message(time, None)
    };
    store.push([1, 2, 3].map(large));
    assert_eq!(store.waiting(), [2, 3]);
    assert_eq!(store.a().1.n_dropped, MAX_QUEUED + 4);
}

#[test]
fn old_messages_expire() {
    let mut store = Store::new();
    store.push([1, 2, 3].map(|time| message(time, None)));
    let (id, before, time) = (1, 3, 9);
    let outcome = store.apply(Command::Expire { id, before, time });
    assert_eq!(outcome, Outcome::Done { n_dropped: 2 });
    assert_eq!((store.waiting(), store.a().1.dropped_at), (vec![3], 9));
}

#[test]
fn a_skip_drops_one_event_once_and_ends_the_pause() {
    let mut store = Store::new();
    store.push([1, 1, 2].map(|time| message(time, None)));
    let (n_failures, not_before) = (4, 500);
    store.settle(
        1,
        1,
        Effect::Failed {
            n_failures,
            not_before,
        },
    );
    let skip = |version, event| Command::Skip {
        name: "a".into(),
        version,
        event,
        time: 9,
        not_before: 14,
    };
    assert_eq!(store.apply(skip(2, Waiting::Message(0))), Outcome::Conflict);
    for (event, n_dropped) in [(Waiting::Message(0), 1), (Waiting::Notice(1), 0)] {
        assert_eq!(
            store.apply(skip(store.a().0.version, event)),
            Outcome::Done { n_dropped }
        );
        assert_eq!(store.apply(skip(store.a().0.version, event)), Outcome::Conflict);
    }
    store.settle(
        1,
        2,
        Effect::Failed {
            n_failures,
            not_before,
        },
    );
    let (_, after) = store.a();
    assert_eq!(store.waiting(), [1, 2]);
    assert_eq!(
        (after.n_dropped, after.n_dropped_told, after.dropped_at),
        (1, 1, 9)
    );
    assert_eq!((after.n_failures, after.not_before), (0, 14));
}

#[test]
fn a_failure_counts_only_for_the_version_that_was_tried() {
    let mut store = Store::new();
    let failed = Effect::Failed {
        n_failures: 1,
        not_before: 50,
    };
    store.settle(1, 1, failed);
    assert_eq!(store.a().1.not_before, 50);
    store.put("a", None);
    store.settle(1, 2, failed);
    store.settle(1, 3, Effect::Gone);
    let (webhook, progress) = store.a();
    assert_eq!((webhook.is_enabled, progress.not_before), (true, 0));
    store.settle(webhook.version, 4, Effect::Gone);
    assert!(!store.a().0.is_enabled);
}

#[test]
fn the_last_attempts_are_kept_once_each() {
    let mut store = Store::new();
    for time in (0..30).flat_map(|time| [time, time]) {
        store.settle(1, time, Effect::None);
    }
    let times: Vec<_> = attempts(&store.rows, 1).unwrap().iter().map(|a| a.time).collect();
    assert_eq!(times, Vec::from_iter((10..30).rev()));
}

#[test]
fn a_removal_leaves_only_the_checkpoint_and_a_late_attempt_misses_the_successor() {
    let mut store = Store::new();
    store.push([message(1, Some(1)), message(2, None)]);
    store.settle(1, 1, Effect::None);
    assert_eq!(store.apply(Command::Remove("a".into())), DONE);
    assert_eq!(store.rows.len(), 1);
    store.put("a", Some(0));
    assert_eq!(checkpoint(&store.rows).unwrap().cursor, store.version << 8);
    assert_eq!(store.settle(1, 2, delivered(9)), Outcome::Missing);
}
