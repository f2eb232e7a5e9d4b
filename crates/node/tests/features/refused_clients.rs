//! Clients that are refused for their credentials or permissions.

#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use rollcall_core::ServiceKey;
use rollcall_node::rights::{ANONYMOUS, Account, Accounts, Denial, Identity, Session};
use rollcall_node::{Action, ConnectionId, ConnectionInfo, Login, Node, NodeConfig, Verb};

use crate::alone::{Alone, ME, clock};

const GO: &str = "Nacos-Go-Client:v2.3.5";
const JAVA: &str = "Nacos-Java-Client:v2.2.3";

fn token(user: &str, since: u64) -> Identity {
    Identity::User(user.into(), Session::Own { since, id: None })
}

/// A node with logins and the user `app`. Its clients stay alive.
struct Guarded {
    alone: Alone,
    connections: Vec<ConnectionId>,
}

impl Guarded {
    fn new() -> Self {
        let mut config = NodeConfig::new(ME, &[ME], 1);
        config.login = Login::On;
        let node = Node::new(config, 1, clock(0));
        let mut guarded = Guarded {
            alone: Alone { node, now: 0 },
            connections: Vec::new(),
        };
        guarded.revoke_before(0);
        guarded.wait(1);
        guarded
    }

    fn revoke_before(&self, not_before: u64) {
        let account = Account {
            not_before,
            ..Account::default()
        };
        let accounts = Accounts {
            users: [("app".into(), Arc::new(account))].into(),
            ..Accounts::default()
        };
        self.alone
            .call(|node, turn| node.set_accounts(Arc::new(accounts), turn));
    }

    fn connect(&mut self, sdk: &str) -> ConnectionId {
        self.connect_for(sdk, true)
    }

    fn connect_for(&mut self, sdk: &str, is_naming: bool) -> ConnectionId {
        let info = ConnectionInfo {
            client_version: sdk.into(),
            is_naming,
            is_sdk: true,
            ..ConnectionInfo::default()
        };
        let id = self
            .alone
            .call(|node, turn| node.open_connection(info, turn))
            .unwrap();
        self.connections.push(id);
        id
    }

    fn refuse(&self, id: ConnectionId, verb: Verb) {
        let refused = &self.alone.node.refused_clients;
        refused.note_grpc(id, &token("app", 0), verb, Denial::NoRight, clock(self.alone.now));
    }

    fn refuse_http(&self, sdk: Option<&str>, identity: &Identity, denial: Denial) {
        let refused = &self.alone.node.refused_clients;
        refused.note_http([10, 1, 0, 1].into(), sdk, identity, denial, clock(self.alone.now));
    }

    /// Lets time pass. Returns who is asked to repeat its requests.
    fn wait(&mut self, seconds: u64) -> Vec<ConnectionId> {
        let mut actions = Vec::new();
        for _ in 0..seconds {
            for id in &self.connections {
                self.alone.node.clients.touch(*id, clock(self.alone.now)).unwrap();
            }
            actions.extend(self.alone.run_in_steps(1_000, 500));
        }
        asked(actions)
    }

    /// The account of each client that is locked out, or an empty text.
    fn locked_out(&self) -> Vec<String> {
        let all = self.alone.node.refused_clients.lasting(clock(self.alone.now));
        all.into_iter()
            .map(|it| it.client.account.unwrap_or_default().to_string())
            .collect()
    }
}

fn asked(actions: Vec<Action>) -> Vec<ConnectionId> {
    let resets = actions.into_iter().filter_map(|action| match action {
        Action::Reset {
            connection, to: None, ..
        } => Some(connection),
        _ => None,
    });
    resets.collect()
}

#[test]
fn go_is_asked_to_repeat_what_it_would_not_and_only_once() {
    let mut node = Guarded::new();
    let [provider, subscriber, reader, java] = [GO, GO, GO, JAVA].map(|sdk| node.connect(sdk));
    node.refuse(provider, Verb::Write);
    node.refuse(subscriber, Verb::Subscribe);
    node.refuse(reader, Verb::Read);
    node.refuse(java, Verb::Write);
    assert!(node.wait(29).is_empty());
    node.refuse(provider, Verb::Write);
    assert_eq!(node.wait(2), [provider, subscriber]);
    assert!(node.wait(90).is_empty());
    assert_eq!(node.alone.metric("rollcall_resets_sent"), 0);
}

#[test]
fn the_end_of_an_import_asks_the_open_connections_at_once() {
    let mut node = Guarded::new();
    let [open, closed] = [GO, GO].map(|sdk| node.connect(sdk));
    node.refuse(open, Verb::Write);
    node.refuse(closed, Verb::Write);
    node.alone.close(&[closed]);
    let ((), actions) = node.alone.act(|node, turn| node.refused_clients.redo_now(turn));
    assert_eq!(asked(actions), [open]);
    assert_eq!(node.alone.metric("rollcall_redo_requests_waiting"), 0);
}

#[test]
fn refusals_are_lasting_after_a_minute_and_end_when_they_stop() {
    let mut node = Guarded::new();
    node.refuse_http(Some(GO), &token("app", 0), Denial::Revoked); // This one logs in again.
    for _ in 0..3 {
        assert!(node.locked_out().is_empty());
        node.refuse_http(Some(JAVA), &token("app", 0), Denial::Revoked);
        node.wait(30);
    }
    assert_eq!(node.locked_out(), ["user app"]);
    node.wait(36);
    assert!(node.locked_out().is_empty());
}

#[test]
fn scanners_are_left_out_and_unknown_users_are_not_named() {
    let mut node = Guarded::new();
    for _ in 0..2 {
        node.wait(60);
        node.refuse_http(None, &ANONYMOUS, Denial::NoUser);
        node.refuse_http(Some(JAVA), &token("gone", 0), Denial::NoAccount);
    }
    assert_eq!(node.locked_out(), [""]);
}

#[test]
fn a_flood_of_strangers_is_bounded_and_hides_no_revoked_token() {
    let mut node = Guarded::new();
    for _ in 0..2 {
        node.wait(60);
        for n in 0..1_100 {
            node.refuse_http(Some(&format!("{JAVA}.{n}")), &ANONYMOUS, Denial::Forged);
        }
        node.refuse_http(Some(JAVA), &token("app", 0), Denial::Revoked);
    }
    assert_eq!(node.alone.metric("rollcall_auth_refused_clients"), 1_000);
    assert_eq!(node.alone.metric("rollcall_auth_refusals_untracked"), 200);
    assert_eq!(node.alone.metric("rollcall_auth_revoked_clients"), 1);
}

#[test]
fn an_idle_subscriber_with_a_revoked_token_is_locked_out_until_it_shows_a_new_one() {
    let mut node = Guarded::new();
    let [subscriber, provider] = [GO, JAVA].map(|sdk| node.connect(sdk));
    for id in [subscriber, provider] {
        node.alone.node.identify(id, &token("app", 0));
    }
    let service = ServiceKey::new("", "", "orders");
    node.alone
        .call(|node, turn| node.pushes.subscribe(subscriber, &service, None, turn))
        .unwrap();
    assert!(node.wait(70).is_empty());
    node.revoke_before(1);
    assert_eq!(node.wait(70), [subscriber, subscriber]);
    assert_eq!(node.locked_out(), ["user app"]);
    node.alone.node.identify(subscriber, &token("app", 1));
    node.wait(66);
    assert!(node.locked_out().is_empty());
}

#[test]
fn go_before_2_2_7_is_asked_to_move_to_its_own_node() {
    let mut node = Guarded::new();
    let old = node.connect("Nacos-Go-Client:v2.2.4");
    node.refuse(old, Verb::Write);
    let ((), actions) = node.alone.act(|node, turn| node.refused_clients.redo_now(turn));
    let is_move = |action: &Action| matches!(action, Action::Reset { to: Some(to), .. } if to == ME);
    assert!(actions.iter().any(is_move), "{actions:?}");
    assert_eq!(node.alone.metric("rollcall_resets_sent"), 1);
}

#[test]
fn c_sharp_is_asked_to_reconnect_only_after_refused_listening() {
    const C_SHARP: &str = "Nacos-CSharp-Client:v1.3.10";
    let mut node = Guarded::new();
    let subscriber = node.connect(C_SHARP);
    let [denied, shed, publisher, go] =
        [C_SHARP, C_SHARP, C_SHARP, GO].map(|sdk| node.connect_for(sdk, false));
    for id in [subscriber, denied, go] {
        node.refuse(id, Verb::Subscribe);
    }
    node.refuse(publisher, Verb::Write);
    node.alone
        .node
        .refused_clients
        .note_failed_listening(shed, clock(node.alone.now));
    assert_eq!(node.wait(31), [denied, shed]);
    assert!(node.wait(90).is_empty());
}
