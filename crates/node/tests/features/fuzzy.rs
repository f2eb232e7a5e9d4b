//! What a single node tells clients that watch services by a pattern, in virtual time.

#![allow(clippy::unwrap_used, clippy::expect_used)]

use rollcall_core::ServiceKey;
use rollcall_node::{Action, ConnectionId, FuzzyMessage, NodeError};

use crate::alone::{Alone, clock};

/// A node with a provider and a client that watches.
struct Watched {
    alone: Alone,
    provider: ConnectionId,
    client: ConnectionId,
}

impl Watched {
    fn new() -> Self {
        let alone = Alone::new();
        let (provider, client) = (alone.connect(), alone.connect());
        Watched {
            alone,
            provider,
            client,
        }
    }

    fn publish(&self, name: &str, is_there: bool) {
        self.alone
            .publish(self.provider, &service(name), if is_there { &[80] } else { &[] });
    }

    fn watch(&self, pattern: &str, held: &[&str], is_initial: bool) -> Result<bool, NodeError> {
        let held = held.iter().map(|name| service(name)).collect();
        self.alone
            .call(|node, turn| node.watches.start(self.client, pattern, held, is_initial, turn))
    }

    fn ack(&self, request_id: u64, is_ok: bool) {
        self.alone.answer(self.client, request_id, is_ok);
    }

    /// Lets time pass; both clients show life.
    fn run(&mut self, ms: u64) -> Vec<(u64, FuzzyMessage)> {
        let mut told = Vec::new();
        for _ in 0..ms {
            let (clients, now) = (&self.alone.node.clients, clock(self.alone.now + 1));
            clients.touch(self.provider, now).unwrap();
            let _ = clients.touch(self.client, now); // It may have gone.
            told.extend(self.alone.tick().into_iter().filter_map(|action| match action {
                Action::Fuzzy {
                    request_id, message, ..
                } => Some((request_id, *message)),
                _ => None,
            }));
        }
        told
    }

    /// Lets time pass and acknowledges everything.
    fn run_acking(&mut self, ms: u64) -> Vec<FuzzyMessage> {
        let mut all = Vec::new();
        for _ in 0..ms {
            for (request_id, message) in self.run(1) {
                self.ack(request_id, true);
                all.push(message);
            }
        }
        all
    }
}

fn service(name: &str) -> ServiceKey {
    ServiceKey::new("", "G", name)
}

fn finished() -> FuzzyMessage {
    FuzzyMessage::Finished { pattern: ALL.into() }
}

fn changed(name: &str, is_there: bool) -> FuzzyMessage {
    FuzzyMessage::Changed {
        key: service(name),
        is_there,
    }
}

const ALL: &str = "public>>G>>s*";

#[test]
fn a_new_watch_is_told_all_that_is_there_in_batches_and_then_that_this_was_all() {
    let mut watched = Watched::new();
    for n in 0..25 {
        watched.publish(&format!("s{n:02}"), true);
    }
    watched.publish("other", true);
    assert_eq!(watched.watch(ALL, &[], true), Ok(false));
    let told = watched.run_acking(2_000);
    let batches: Vec<_> = told
        .iter()
        .map(|message| match message {
            FuzzyMessage::Sync {
                added,
                n_batches,
                batch,
                is_initial: true,
                ..
            } => (added.len(), *batch, *n_batches),
            _ => (0, 0, 0),
        })
        .collect();
    assert_eq!(batches, [(10, 1, 3), (10, 2, 3), (5, 3, 3), (0, 0, 0)]);
    assert_eq!(told.last(), Some(&finished()));
    assert!(watched.run(2_000).is_empty());
}

#[test]
fn a_watch_without_a_match_is_told_that_this_was_all_if_it_is_new() {
    let mut watched = Watched::new();
    watched.watch(ALL, &[], true).unwrap();
    assert_eq!(watched.run_acking(100), [finished()]);
    watched.watch(ALL, &[], false).unwrap();
    assert!(watched.run_acking(2_000).is_empty());
}

#[test]
fn what_a_client_holds_is_compared_both_ways() {
    let mut watched = Watched::new();
    watched.publish("s1", true);
    watched.publish("s2", true);
    watched.watch(ALL, &["s2", "s3"], false).unwrap();
    let told = watched.run_acking(1_000);
    let expected = FuzzyMessage::Sync {
        pattern: ALL.into(),
        is_initial: false,
        added: vec![service("s1")],
        n_batches: 1,
        batch: 1,
    };
    assert_eq!(told, [expected, changed("s3", false)]);
    watched.watch(ALL, &["s1", "s2", "s4"], false).unwrap();
    assert_eq!(watched.run_acking(1_000), [changed("s4", false)]);
}

#[test]
fn what_is_refused_or_not_answered_is_told_again_ever_more_rarely() {
    let mut watched = Watched::new();
    watched.watch(ALL, &[], true).unwrap();
    let first = watched.run(100);
    watched.ack(first[0].0, false);
    assert!(watched.run(900).is_empty());
    let second = watched.run(200);
    assert_eq!(second.len(), 1);
    // Nothing for 5 s, then a pause of 2 s.
    assert!(watched.run(6_800).is_empty());
    let third = watched.run(300);
    assert_eq!(third.len(), 1);
    // An answer to the second one is too late to mean anything.
    watched.ack(second[0].0, true);
    watched.ack(third[0].0, true);
    assert!(watched.run(20_000).is_empty());
}

#[test]
fn a_watch_ends_when_it_is_cancelled_and_with_its_connection() {
    let mut watched = Watched::new();
    watched.watch(ALL, &[], true).unwrap();
    watched.run_acking(100);
    watched
        .alone
        .node
        .watches
        .end(watched.client, ALL, clock(watched.alone.now))
        .unwrap();
    watched.publish("s1", true);
    assert!(watched.run(2_000).is_empty());
    watched.watch(ALL, &[], true).unwrap();
    watched
        .alone
        .call(|_, turn| watched.alone.node.close_connection(watched.client, turn));
    assert!(watched.run(2_000).is_empty());
    assert_eq!(
        watched
            .alone
            .node
            .metrics(clock(watched.alone.now))
            .get("rollcall_fuzzy_watches"),
        Some(0)
    );
    assert_eq!(watched.watch(ALL, &[], true), Err(NodeError::UnknownConnection));
}

#[test]
fn one_client_takes_no_patterns_from_another() {
    let mut watched = Watched::new();
    for n in 0..20 {
        watched.watch(&format!("public>>G>>x{n}*"), &[], true).unwrap();
    }
    assert_eq!(watched.watch(ALL, &[], true), Err(NodeError::TooManyPatterns));
    watched.client = watched.provider;
    assert_eq!(watched.watch(ALL, &[], true), Ok(false));
    let long = format!("public>>G>>{}", "x".repeat(1_024));
    std::assert_matches!(watched.watch(&long, &[], true), Err(NodeError::AboveLimit(_)));
}

#[test]
fn patterns_and_their_matches_are_bounded() {
    let mut watched = Watched::new();
    for n in 0..20 {
        watched.watch(&format!("public>>G>>x{n}*"), &[], true).unwrap();
    }
    assert_eq!(watched.watch(ALL, &[], true), Err(NodeError::TooManyPatterns));
    assert_eq!(watched.watch("public>>G>>x1*", &[], true), Ok(false));
    std::assert_matches!(
        watched.watch("public>>G", &[], true),
        Err(NodeError::BadPattern(_))
    );
    for n in 0..600 {
        watched.publish(&format!("x1-{n:03}"), true);
    }
    assert_eq!(watched.watch("public>>G>>x1*", &["x1-zzz"], false), Ok(true));
    let n_told: usize = watched
        .run_acking(3_000)
        .iter()
        .map(|message| match message {
            FuzzyMessage::Sync { added, .. } => added.len(),
            FuzzyMessage::Changed { .. } => {
                panic!("where more match than are told, nobody can say what has gone")
            }
            FuzzyMessage::Finished { .. } => 0,
        })
        .sum();
    assert_eq!(n_told, 500);
}

#[test]
fn a_name_that_fits_no_pattern_schedules_no_check() {
    let mut watched = Watched::new();
    watched.watch(ALL, &[], true).unwrap();
    watched.run_acking(100);
    watched.publish("other", true);
    watched.run(400);
    // A check that the other name had scheduled would tell this one 100 ms later.
    watched.publish("s1", true);
    assert!(watched.run(400).is_empty());
    assert_eq!(watched.run_acking(300), [changed("s1", true)]);
}

mod slow {
    use super::*;

    #[test]
    fn services_that_come_and_go_are_told_one_by_one() {
        let mut watched = Watched::new();
        watched.watch(ALL, &[], true).unwrap();
        watched.run_acking(100);
        watched.publish("s1", true);
        watched.publish("s2", true);
        assert_eq!(
            watched.run_acking(2_000),
            [changed("s1", true), changed("s2", true)]
        );
        watched.publish("s1", false);
        assert_eq!(watched.run_acking(2_000), [changed("s1", false)]);
        // That it leaves the lists of services, later, is no news.
        assert!(watched.run_acking(100_000).is_empty());
        watched.publish("s1", true);
        assert_eq!(watched.run_acking(2_000), [changed("s1", true)]);
    }
}
