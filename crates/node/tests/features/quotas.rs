//! What callers can make a node keep has a number for each kind, on every way in.

#![allow(clippy::unwrap_used, clippy::expect_used)]

use rollcall_core::limit_table::AboveLimit;
use rollcall_core::registry::{NamespaceSettings, Record, RecordKey, ServiceSettings};
use rollcall_core::{ClusterFilter, Instance, Limit, Metadata, Millis, Now, ServiceKey};
use rollcall_node::{
    Action, Actions, ConnectionId, ConnectionInfo, CorrelationId, HttpWrite, Node, NodeConfig, NodeError,
    Turn,
};

const ADDRESS: &str = "10.0.0.1:8848";

fn clock() -> Now {
    Now::at(Millis(10), Millis(1_700_000_000_010))
}

/// A node alone, with a limit of 3 for each kind.
fn node() -> Node {
    let mut config = NodeConfig::new(ADDRESS, &[ADDRESS], 1);
    config.gate_limit = Millis(0);
    config.limits = [
        Limit::InstancesPerConnection,
        Limit::SubscriptionsPerConnection,
        Limit::Services,
        Limit::Namespaces,
    ]
    .map(|limit| (limit, 3))
    .to_vec();
    let node = Node::new(config, 1, clock());
    run(&node, |turn| node.tick(turn));
    assert!(node.is_ready());
    node
}

fn run<T>(node: &Node, call: impl FnOnce(&mut Turn<'_>) -> T) -> T {
    node.run(clock(), &mut Actions::default(), call)
}

fn client(node: &Node) -> ConnectionId {
    let info = ConnectionInfo {
        is_naming: true,
        ..ConnectionInfo::default()
    };
    run(node, |turn| node.open_connection(info, turn)).unwrap()
}

fn service(namespace: &str, name: &str) -> ServiceKey {
    ServiceKey::new(namespace, "", name)
}

fn instances(n: u16) -> Vec<Instance> {
    (1..=n).map(|port| Instance::at("10.1.0.1", port)).collect()
}

fn refused(limit: Limit) -> Result<(), NodeError> {
    Err(NodeError::AboveLimit(AboveLimit {
        limit,
        max: 3,
        value: Some(4),
    }))
}

fn register_over_http(node: &Node, service: &ServiceKey) -> Result<(), NodeError> {
    let mut actions = Actions::default();
    let write = HttpWrite::Register {
        service: service.clone(),
        instance: Instance::at("10.1.0.2", 80),
    };
    node.run(clock(), &mut actions, |turn| {
        node.writes.take(CorrelationId(1), write, turn)
    });
    let answer = actions.0.into_iter().find_map(|action| match action {
        Action::Answer { result, .. } => Some(result),
        _ => None,
    });
    answer.unwrap().map(drop)
}

#[test]
fn a_connection_registers_a_limited_number_of_instances() {
    let node = node();
    let (one, other) = (client(&node), client(&node));
    let register = |id, name, n| {
        run(&node, |turn| {
            node.clients.register(id, &service("", name), instances(n), turn)
        })
    };
    assert_eq!(register(one, "a", 2), Ok(()));
    assert_eq!(register(one, "a", 3), Ok(()), "the new rows replace the old ones");
    assert_eq!(register(one, "b", 1), refused(Limit::InstancesPerConnection));
    assert_eq!(register(other, "b", 3), Ok(()));
    assert_eq!(register(one, "a", 0), Ok(()));
    assert_eq!(register(one, "b", 3), Ok(()));
}

#[test]
fn a_connection_has_a_limited_number_of_subscriptions_and_ended_ones_do_not_count() {
    let node = node();
    let id = client(&node);
    let subscribe = |name: &str, clusters: Option<&str>| {
        run(&node, |turn| {
            node.pushes
                .subscribe(id, &service("", name), clusters.map(ClusterFilter::from), turn)
        })
        .map(drop)
    };
    assert_eq!(subscribe("a", None), Ok(()));
    assert_eq!(subscribe("a", None), Ok(()));
    assert_eq!(subscribe("a", Some("x")), Ok(()));
    assert_eq!(subscribe("b", None), Ok(()));
    assert_eq!(subscribe("c", None), refused(Limit::SubscriptionsPerConnection));
    run(&node, |turn| {
        node.pushes
            .unsubscribe(id, &service("", "a"), Some(ClusterFilter::from("x")), turn)
    })
    .unwrap();
    assert_eq!(subscribe("c", None), Ok(()));
    for round in 0..1_000 {
        let name = format!("s{round}");
        run(&node, |turn| {
            node.pushes.unsubscribe(id, &service("", "c"), None, turn)
        })
        .unwrap();
        assert_eq!(subscribe(&name, None), Ok(()));
        run(&node, |turn| {
            node.pushes.unsubscribe(id, &service("", &name), None, turn)
        })
        .unwrap();
    }
}

#[test]
fn services_and_namespaces_are_limited_for_every_way_of_registration() {
    let node = node();
    let id = client(&node);
    let register = |service: &ServiceKey| {
        run(&node, |turn| {
            node.clients.register(id, service, instances(1), turn)
        })
    };
    let create = |service: &ServiceKey| {
        let settings = ServiceSettings {
            protect_threshold: 0.0,
            metadata: Metadata::default(),
            selector: "".into(),
            is_ephemeral: true,
        };
        run(&node, |turn| node.records.create_service(service, settings, turn))
    };
    assert_eq!(register(&service("n1", "a")), Ok(()));
    assert_eq!(register_over_http(&node, &service("n2", "a")), Ok(()));
    assert_eq!(create(&service("n3", "a")), Ok(()));
    for full in [service("n1", "b"), service("n4", "a")] {
        assert_eq!(register(&full), refused(Limit::Services));
        assert_eq!(register_over_http(&node, &full), refused(Limit::Services));
        assert_eq!(create(&full), refused(Limit::Services));
    }
    assert_eq!(register_over_http(&node, &service("n1", "a")), Ok(()));
    assert_eq!(register(&service("n3", "a")), Ok(()));
}

#[test]
fn created_namespaces_are_limited_and_removed_ones_count_for_a_while() {
    let node = node();
    let set = |id: &str, is_there: bool| {
        let settings = NamespaceSettings {
            name: id.into(),
            description: "".into(),
        };
        let record = is_there.then(|| Record::Namespace(settings.into()));
        run(&node, |turn| {
            node.records.set(&RecordKey::Namespace(id.into()), record, turn)
        })
    };
    for id in ["a", "b", "c", "a"] {
        assert_eq!(set(id, true), Ok(()));
    }
    assert_eq!(set("a", false), Ok(()));
    assert_eq!(set("d", true), refused(Limit::Namespaces));
    assert_eq!(set("a", true), Ok(()));
}
