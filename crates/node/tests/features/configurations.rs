//! A node tells clients which configuration has changed, until they acknowledge the message.

#![allow(clippy::unwrap_used, clippy::expect_used)]

use rollcall_core::{ConfigurationKey, Limit, Micros, Millis, Now};
use rollcall_node::configurations::{ListeningClient, TraceCursor, TracedContent};
use rollcall_node::{
    Action, Actions, CloseReason, ConnectionId, ConnectionInfo, CorrelationId, Heard, Node, NodeConfig,
    NodeError, Turn,
};

const ADDRESS: &str = "10.0.0.1:8848";

fn clock(now: u64) -> Now {
    Now::at(Millis(now), Millis(1_700_000_000_000 + now))
}

fn node(edit: impl FnOnce(&mut NodeConfig)) -> Node {
    let mut config = NodeConfig::new(ADDRESS, &[ADDRESS], 1);
    config.gate_limit = Millis(0);
    edit(&mut config);
    let node = Node::new(config, 1, clock(0));
    run(&node, 0, |turn| node.tick(turn));
    assert!(node.is_ready());
    node
}

/// Runs a call, and returns what clients are told: the connection, the id of the message, and the data id.
fn told(node: &Node, now: u64, call: impl FnOnce(&mut Turn<'_>)) -> Vec<(ConnectionId, u64, String)> {
    let told = run(node, now, call)
        .1
        .into_iter()
        .filter_map(|action| match action {
            Action::TellConfiguration {
                connection,
                request_id,
                key,
                ..
            } => Some((connection, request_id, key.data_id().to_owned())),
            _ => None,
        });
    told.collect()
}

fn run<T>(node: &Node, now: u64, call: impl FnOnce(&mut Turn<'_>) -> T) -> (T, Vec<Action>) {
    let mut actions = Actions::default();
    let result = node.run(clock(now), &mut actions, call);
    (result, actions.0)
}

fn client(node: &Node, ip: &str) -> ConnectionId {
    let info = ConnectionInfo {
        client_ip: ip.into(),
        ..ConnectionInfo::default()
    };
    run(node, 0, |turn| node.open_connection(info, turn)).0.unwrap()
}

fn key(name: &str) -> ConfigurationKey {
    ConfigurationKey::new("", "g", name)
}

fn heard(names: &[&str]) -> Vec<(ConfigurationKey, Heard)> {
    let heard = Heard {
        md5: Some([1; 16]),
        namespace: None,
    };
    names.iter().map(|name| (key(name), heard.clone())).collect()
}

/// Returns the other changes for which the client has not asked.
fn listen(node: &Node, id: ConnectionId, names: &[&str]) -> Result<Vec<String>, NodeError> {
    let others = node.configurations.listen(id, heard(names), clock(0))?;
    Ok(others
        .into_iter()
        .map(|(key, _)| key.data_id().to_owned())
        .collect())
}

#[test]
fn each_change_is_told_once_to_everybody_who_listens() {
    let node = node(|_| {});
    let (a, b) = (client(&node, "a"), client(&node, "b"));
    listen(&node, a, &["x", "y"]).unwrap();
    listen(&node, b, &["x"]).unwrap();
    let change = |name: &'static str| {
        let node = &node;
        move |turn: &mut Turn<'_>| node.configurations.changed(&key(name), turn)
    };
    let first = told(&node, 10, change("x"));
    let names: Vec<_> = first.iter().map(|(id, _, name)| (*id, name.as_str())).collect();
    assert_eq!(names, [(a, "x"), (b, "x")]);
    assert_eq!(told(&node, 10, change("other")), []);
    // While a client has not taken the last message, one more follows for all further changes.
    assert_eq!(told(&node, 20, change("x")), []);
    assert_eq!(told(&node, 30, change("x")), []);
    assert_eq!(told(&node, 30, change("y")).len(), 1);
    // It comes 100 ms after the former one.
    assert_eq!(
        told(&node, 40, |turn| node.answered(a, first[0].1, true, turn)),
        []
    );
    assert_eq!(run(&node, 109, |turn| node.tick(turn)).0, Millis(110));
    let again = told(&node, 110, |turn| _ = node.tick(turn));
    assert_eq!((again.len(), again[0].0), (1, a));
    assert_eq!(
        told(&node, 150, |turn| node.answered(a, again[0].1, true, turn)),
        []
    );

    node.configurations.end(b, &[key("x")], clock(0));
    run(&node, 260, |turn| node.close_connection(a, turn));
    assert_eq!(told(&node, 270, change("x")), []);
    assert_eq!(node.configurations.listeners_to(&key("x")), []);
}

#[test]
fn a_message_comes_again_until_it_is_acknowledged_and_silence_ends_the_connection() {
    let node = node(|config| {
        config.detect_after = Millis(100_000_000);
        config.drop_after = Millis(200_000_000);
    });
    let id = client(&node, "a");
    listen(&node, id, &["x"]).unwrap();
    let mut times = Vec::new();
    let mut now = 0;
    let mut told_at = told(&node, now, |turn| node.configurations.changed(&key("x"), turn));
    loop {
        times.extend(told_at.iter().map(|_| now));
        now += 1_000;
        let (_, actions) = run(&node, now, |turn| node.tick(turn));
        if actions
            .iter()
            .any(|action| matches!(action, Action::Close { .. }))
        {
            break;
        }
        assert!(now < 10_000_000, "the connection stays open");
        told_at = actions
            .into_iter()
            .filter_map(|action| match action {
                Action::TellConfiguration { request_id, .. } => Some((id, request_id, String::new())),
                _ => None,
            })
            .collect();
    }
    assert_eq!(&times[..4], [0, 5_000, 12_000, 21_000]);
    assert_eq!(times.len(), 51);
}

#[test]
fn a_client_that_does_not_ask_for_a_change_is_reminded() {
    let node = node(|config| {
        config.detect_after = Millis(100_000_000);
        config.drop_after = Millis(200_000_000);
    });
    let (deaf, asking, listening) = (client(&node, "a"), client(&node, "b"), client(&node, "c"));
    for id in [deaf, asking, listening] {
        listen(&node, id, &["x"]).unwrap();
    }
    let mut all = Vec::new();
    let mut messages = told(&node, 0, |turn| node.configurations.changed(&key("x"), turn));
    for now in (0..1_000_000).step_by(1_000) {
        for (id, request_id, _) in std::mem::take(&mut messages) {
            all.push((now, id));
            // One client asks before it acknowledges, one afterwards.
            if id == asking {
                node.configurations.read(id, &key("x"), || None);
            }
            assert_eq!(
                told(&node, now, |turn| node.answered(id, request_id, true, turn)),
                []
            );
            if id == listening {
                listen(&node, id, &["x"]).unwrap();
            }
        }
        messages = told(&node, now + 1_000, |turn| {
            node.tick(turn);
        });
    }
    let first = [(0, deaf), (0, asking), (0, listening)];
    let reminders = [5_000, 15_000, 35_000, 75_000, 155_000].map(|at| (at, deaf));
    assert_eq!(all, [&first[..], &reminders].concat());
    assert_eq!(node.clients.n_connections(), 3);
}

#[test]
fn a_client_that_no_longer_listens_is_not_reminded() {
    let node = node(|_| {});
    let id = client(&node, "a");
    listen(&node, id, &["x"]).unwrap();
    let messages = told(&node, 10, |turn| node.configurations.changed(&key("x"), turn));
    told(&node, 20, |turn| node.answered(id, messages[0].1, true, turn));
    node.configurations.end(id, &[key("x")], clock(0));
    let (next, actions) = run(&node, 5_020, |turn| node.tick(turn));
    assert!(next > Millis(5_020), "the node has nothing to do now");
    assert!(
        !actions
            .iter()
            .any(|action| matches!(action, Action::TellConfiguration { .. }))
    );
}

#[test]
fn an_answer_names_other_changes_for_which_the_client_has_not_asked() {
    let node = node(|_| {});
    let id = client(&node, "a");
    assert_eq!(listen(&node, id, &["w", "x", "y", "z"]).unwrap(), [""; 0]);
    let messages = told(&node, 10, |turn| {
        for name in ["w", "x", "y"] {
            node.configurations.changed(&key(name), turn);
        }
    });
    // The client has acknowledged one of three messages, and asks because of another one.
    let (_, request_id, _) = messages.iter().find(|(.., name)| name == "x").unwrap();
    told(&node, 20, |turn| node.answered(id, *request_id, true, turn));
    assert_eq!(listen(&node, id, &["w"]).unwrap(), ["y", "x"]);
    assert_eq!(listen(&node, id, &["w"]).unwrap(), [""; 0]);
}

#[test]
fn a_client_with_many_changes_gets_them_in_steps() {
    let node = node(|_| {});
    let id = client(&node, "a");
    let names: Vec<String> = (0..250).map(|number| format!("n{number}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    listen(&node, id, &names).unwrap();
    let mut under_way = told(&node, 10, |turn| {
        for name in &names {
            node.configurations.changed(&key(name), turn);
        }
    });
    assert_eq!(under_way.len(), 100);
    let mut all = 0;
    while let Some((_, request_id, _)) = under_way.pop() {
        all += 1;
        under_way.extend(told(&node, 20, |turn| node.answered(id, request_id, true, turn)));
    }
    assert_eq!(all, 250);
}

#[test]
fn a_request_that_waits_ends_with_the_first_change() {
    let node = node(|_| {});
    node.configurations
        .poll(CorrelationId(7), poller(), heard(&["x", "y"]), clock(0));
    assert_eq!(node.configurations.listeners_at("10.0.0.9").len(), 2);
    for expected in [Some((CorrelationId(7), key("y"))), None] {
        let (_, actions) = run(&node, 10, |turn| node.configurations.changed(&key("y"), turn));
        let ended = actions.into_iter().find_map(|action| match action {
            Action::ConfigurationChanged { correlation_id, key } => Some((correlation_id, key)),
            _ => None,
        });
        assert_eq!(ended, expected);
    }
    assert_eq!(node.configurations.listeners_at("10.0.0.9"), []);
}

#[test]
fn a_client_listens_to_a_limited_number_of_configurations() {
    let node = node(|config| config.limits = vec![(Limit::SubscriptionsPerConnection, 2)]);
    let id = client(&node, "a");
    listen(&node, id, &["x", "y"]).unwrap();
    listen(&node, id, &["x", "y"]).unwrap();
    std::assert_matches!(listen(&node, id, &["z"]), Err(NodeError::AboveLimit(_)));
    node.configurations.end(id, &[key("x")], clock(0));
    listen(&node, id, &["z"]).unwrap();
    assert_eq!(
        listen(&node, ConnectionId(99), &["x"]),
        Err(NodeError::UnknownConnection)
    );
}

#[test]
fn only_clients_at_the_address_are_asked_what_they_hold() {
    let node = node(|_| {});
    let (a, b, idle) = (client(&node, "a"), client(&node, "b"), client(&node, "a"));
    for id in [a, b] {
        listen(&node, id, &["x"]).unwrap();
    }
    let asked = node.configurations.clients_at("a", &key("x"), 9);
    let connections: Vec<_> = asked.iter().map(|client| client.connection).collect();
    assert_eq!(connections, [a], "{idle:?} holds nothing");
    assert_eq!(node.configurations.clients_at("a", &key("x"), 0), []);
}

fn poller() -> ListeningClient {
    ListeningClient {
        ip: "10.0.0.9".into(),
        ..ListeningClient::default()
    }
}

#[test]
fn a_listener_has_what_it_fetched_until_it_says_something_new() {
    let node = node(|_| {});
    let id = client(&node, "a");
    let progress = |now| {
        let found = node.configurations.progress(&key("x"), clock(now));
        (found[0].md5.map(|md5| md5[0]), found[0].waited.0)
    };
    listen(&node, id, &["x"]).unwrap();
    node.configurations.expect_fetches(id, &[&key("x")], clock(100));
    assert_eq!(progress(500), (Some(1), 400));
    node.configurations.read(id, &key("x"), || Some([3; 16]));
    run(&node, 1_000, |turn| node.configurations.changed(&key("x"), turn));
    assert_eq!(progress(1_200), (Some(3), 200));
    node.configurations.read(id, &key("x"), || Some([2; 16]));
    listen(&node, id, &["x"]).unwrap(); // Was on its way meanwhile.
    assert_eq!(progress(1_300), (Some(2), 300));
    let mut newer = heard(&["x"]);
    newer[0].1.md5 = None;
    node.configurations.listen(id, newer, clock(1_400)).unwrap();
    assert_eq!(progress(1_400).0, None);
}

#[test]
fn an_answered_poll_stays_for_a_minute_or_until_its_client_polls_again() {
    let node = node(|_| {});
    let answered = |now| {
        run(&node, now, |turn| node.tick(turn));
        node.configurations
            .progress_of_answered(&key("x"), clock(now))
            .len()
    };
    for correlation_id in [1, 2, 3].map(CorrelationId) {
        node.configurations
            .poll(correlation_id, poller(), heard(&["x"]), clock(0));
    }
    node.configurations.end_poll(CorrelationId(3), clock(0));
    run(&node, 10, |turn| node.configurations.changed(&key("x"), turn));
    assert_eq!(answered(10), 2, "a client that has gone is not listed");
    node.configurations
        .poll(CorrelationId(4), poller(), heard(&["x"]), clock(20));
    assert_eq!([20, 60_009, 60_010].map(answered), [1, 1, 0]);
}

#[test]
fn answered_polls_take_bounded_memory() {
    let node = node(|_| {});
    for n in 0..20_000 {
        node.configurations
            .poll(CorrelationId(n), poller(), heard(&[&n.to_string()]), clock(0));
        node.configurations.poll_answered(CorrelationId(n), clock(0));
    }
    let kept = node.configurations.polls(|_| true);
    assert_eq!((kept.len(), &kept[kept.len() - 1].1[0]), (9_090, &key("19999")));
}

#[test]
fn only_a_listener_that_ends_by_itself_with_the_content_of_a_rollout_leaves_a_trace() {
    let node = node(|_| {});
    let content = TracedContent {
        rollout: 7,
        md5: [1; 16],
    };
    node.configurations.trace(vec![(key("x"), content)], clock(0));
    let [crashed, unlistened, cut_off, other] = ["a", "b", "c", "d"].map(|ip| client(&node, ip));
    for id in [crashed, unlistened, cut_off] {
        listen(&node, id, &["x", "y"]).unwrap();
    }
    listen(&node, other, &["y"]).unwrap();
    node.configurations.end(unlistened, &[key("y")], clock(1));
    run(&node, 1, |turn| {
        node.close_connection(crashed, turn);
        node.close_connection(other, turn);
        node.cut_off_connection(cut_off, CloseReason::Memory, turn);
    });
    let after = |cursor| {
        let (traces, next) = node.configurations.traces(7, cursor).unwrap();
        (
            String::from_iter(traces.iter().map(|trace| trace.ip.as_str())),
            next,
        )
    };
    let (first, cursor) = after(TraceCursor::default());
    node.configurations.end(unlistened, &[key("x")], clock(2));
    assert_eq!([first, after(cursor).0], ["a", "b"]);
    let of_former_process = TraceCursor { began: 1, number: 99 };
    assert_eq!(after(of_former_process).0, "ab");
    node.configurations.trace(Vec::new(), clock(3));
    assert_eq!(node.configurations.traces(7, cursor), None);
}

#[test]
fn a_close_at_an_unresponsive_node_is_a_supposed_move_and_is_told_once() {
    let node = node(|_| {});
    let content = TracedContent {
        rollout: 7,
        md5: [1; 16],
    };
    node.configurations.trace(vec![(key("x"), content)], clock(0));
    let id = client(&node, "a");
    listen(&node, id, &["x"]).unwrap();
    let (_, before) = node.configurations.traces(7, TraceCursor::default()).unwrap();
    node.overload.note_wait(Micros(2_500_000), clock(1));
    run(&node, 1, |turn| node.close_connection(id, turn));
    let (ends, after) = node.configurations.traces(7, before).unwrap();
    assert_eq!(ends, []);
    let n_between = |from, to| node.configurations.supposed_moves(7, from, to).len();
    assert_eq!(
        [
            n_between(before, before),
            n_between(before, after),
            n_between(after, after)
        ],
        [0, 1, 0]
    );
}
