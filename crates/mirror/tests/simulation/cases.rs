//! One rule of the mirror in each test.

use std::sync::Arc;

use rollcall_core::registry::{HiddenRows, Quarantine, Record, RecordKey};
use rollcall_core::{Instance, Metadata};

use crate::world::World;
use crate::{instance, service};

fn ports(list: &[Instance]) -> Vec<u16> {
    list.iter().map(|it| it.port).collect()
}

fn here(world: &World) -> Vec<Instance> {
    world.listed(0, &service(0))
}

fn there(world: &World) -> Vec<Instance> {
    world.nacos.list(0, &service(0)).instances
}

fn with(port: u16, weight: f64, healthy: bool) -> Instance {
    Instance {
        weight,
        healthy,
        ..instance(port)
    }
}

fn in_cluster(port: u16, cluster: &str) -> Instance {
    Instance {
        cluster: cluster.into(),
        ..instance(port)
    }
}

/// Three members that have mirrored these rows from a single Nacos node, and the connection of the rows.
fn mirroring(rows: &[Instance]) -> (World, u64) {
    let mut world = World::new(3, 1, 1);
    let id = world.register_at_nacos(&service(0), rows);
    world.run(2_000);
    (world, id)
}

/// A provider has moved here and stopped, and Nacos still lists it.
fn with_leftover() -> (World, u64) {
    let (mut world, id) = mirroring(&[instance(1)]);
    world.register(&service(0), with(1, 2.0, true));
    world.run(3_000);
    assert_eq!(here(&world), [with(1, 2.0, true)]);
    world.deregister(&service(0), &instance(1));
    (world, id)
}

#[test]
fn a_leftover_stays_hidden_under_a_new_owner_until_nacos_has_dropped_it() {
    let (mut world, id) = with_leftover();
    // Its heartbeats have stopped.
    world.nacos.publish(id, &service(0), &[with(1, 1.0, false)]);
    for member in 0..3 {
        world.kill(member);
        world.start(member);
    }
    world.run(60_000);
    assert_eq!(here(&world), []);
    world.nacos.close(id);
    world.run(2_000);
    world.register_at_nacos(&service(0), &[instance(1)]);
    world.run(2_000);
    assert_eq!(here(&world), [instance(1)]);
}

#[test]
fn a_provider_that_returns_to_nacos_is_named_and_mirrored_within_its_heartbeat_timeout() {
    let (mut world, _) = with_leftover();
    world.run(10_000);
    let report = world.reports().remove(0);
    assert_eq!((here(&world), report.is_equal), (vec![], false));
    assert!(
        report.differences[0].starts_with("10.0.0.1:1: it has moved"),
        "{report:?}"
    );
    world.run(5_000);
    assert_eq!(here(&world), [instance(1)]);
    assert!(world.reports()[0].is_equal);
}

#[test]
fn a_copy_of_a_second_cluster_is_named() {
    let foreign = Instance {
        instance_id: Some("rollcall:other".into()),
        ..instance(1)
    };
    let (world, _) = mirroring(&[foreign]);
    assert!(world.reports()[0].differences[0].contains("a second cluster"));
}

#[test]
fn a_provider_that_moves_back_shows_as_soon_as_its_native_row_goes() {
    let (mut world, id) = mirroring(&[]);
    world.register(&service(0), with(1, 2.0, true));
    world.nacos.publish(id, &service(0), &[instance(1)]);
    world.run(5_000);
    assert_eq!(here(&world), [with(1, 2.0, true)]);
    world.deregister(&service(0), &instance(1));
    assert_eq!(here(&world), [instance(1)]);
}

#[test]
fn of_two_rows_at_an_address_the_healthy_one_counts_and_then_the_heavier() {
    let (world, _) = mirroring(&[with(1, 9.0, false), with(1, 3.0, true), with(1, 2.0, true)]);
    assert_eq!(here(&world), [with(1, 3.0, true)]);
}

#[test]
fn under_the_protection_threshold_the_former_health_stays() {
    let (mut world, id) = mirroring(&[with(1, 1.0, false), instance(2), instance(3)]);
    world.nacos.threshold = Some(0.5);
    world
        .nacos
        .publish(id, &service(0), &[with(1, 4.0, false), instance(2)]);
    world.run(2_000);
    assert_eq!(here(&world), [with(1, 4.0, false), instance(2)]);
    assert!(world.reports()[0].is_protected);
}

#[test]
fn after_a_restart_of_nacos_only_what_it_has_listed_goes_in_the_first_30_seconds() {
    let (mut world, _) = mirroring(&[instance(1), instance(2)]);
    world.register(&service(0), instance(3));
    world.nacos.kill(0);
    world.run(100_000);
    assert!(
        world
            .members
            .iter()
            .any(|it| it.machine.as_ref().unwrap().totals().error.is_some())
    );
    world.nacos.start(0);
    let id = world.register_at_nacos(&service(0), &[instance(2)]);
    world.run(10_000);
    world.nacos.close(id);
    world.run(19_000);
    assert_eq!(
        (ports(&here(&world)), ports(&there(&world))),
        (vec![1, 3], vec![3])
    );
    assert!(!world.reports()[0].is_equal);
    world.run(5_000);
    assert_eq!(ports(&here(&world)), [3]);
    assert!(world.reports()[0].is_equal);
}

#[test]
fn refused_rows_are_named_and_hold_up_no_other() {
    let (mut world, _) = mirroring(&[in_cluster(90, "huge"), instance(91)]);
    let row = |port| {
        if port % 20 == 7 {
            in_cluster(port, "a.b")
        } else {
            instance(port)
        }
    };
    (0..40).for_each(|port| world.register(&service(0), row(port)));
    world.run(8_000);
    let report = world.reports().remove(0);
    let refused: Vec<_> = report
        .refused
        .iter()
        .map(|it| (&*it.address, it.by_nacos))
        .collect();
    assert_eq!(
        refused,
        [
            ("10.0.0.1:90", false),
            ("10.0.0.1:7", true),
            ("10.0.0.1:27", true)
        ]
    );
    assert_eq!(
        (report.native, report.exported, report.mirrored, report.is_equal),
        (40, 38, 1, false)
    );
    let before = world.nacos.n_requests;
    world.run(65_000);
    assert!(
        (4..12).contains(&(world.nacos.n_requests - before)),
        "each is offered again once"
    );
    (1..40).for_each(|port| world.deregister(&service(0), &row(port)));
    world.run(1_000);
    assert_eq!(ports(&there(&world)), [90, 91, 0]);
}

#[test]
fn hidden_rows_are_not_exported_and_keys_are_sorted() {
    let (mut world, _) = mirroring(&[]);
    let metadata = |keys: [&str; 2]| Metadata::from_pairs(keys.map(|key| (key.into(), "v".into())));
    world.register(
        &service(0),
        Instance {
            metadata: metadata(["b", "a"]),
            ..instance(1)
        },
    );
    world.register(
        &service(0),
        Instance {
            enabled: false,
            ..instance(2)
        },
    );
    world.register(&service(0), instance(3));
    world.run(1_000);
    assert_eq!(world.reports()[0].native, 3);
    assert_eq!(
        world
            .nacos
            .connections
            .values()
            .flat_map(|it| it.published.values())
            .max(),
        Some(&2)
    );
    let key = RecordKey::Quarantine(
        service(0),
        HiddenRows {
            ip: "10.0.0.1".into(),
            port: 3,
            cluster: None,
        },
    );
    let record = Record::Quarantine(Arc::new(Quarantine {
        until: None,
        reason: "".into(),
    }));
    world.write(|registry, turn| registry.set_record(&key, Some(record), turn));
    world.run(1_000);
    assert_eq!(ports(&there(&world)), [1]);
    assert_eq!(there(&world)[0].metadata, metadata(["a", "b"]));
}

#[test]
fn the_two_copies_are_at_different_nodes_also_when_one_is_down() {
    for (n_members, down) in [1, 3].into_iter().flat_map(|n| (0..3).map(move |down| (n, down))) {
        let mut world = World::new(n_members, 3, 1);
        world.nacos.kill(down);
        world.register(&service(0), instance(1));
        world.run(2_000);
        let holders = world
            .nacos
            .connections
            .values()
            .filter(|it| !it.published.is_empty());
        let nodes: Vec<_> = holders.map(|it| it.node).collect();
        std::assert_matches!(nodes[..], [a, b] if a != b, "{nodes:?}");
        assert!(
            world
                .members
                .iter()
                .all(|it| it.machine.as_ref().unwrap().totals().error.is_none())
        );
    }
}

#[test]
fn a_reconnect_shortens_no_list_and_ends_the_former_connections_also_without_their_login() {
    for is_refused in [false, true] {
        let mut world = World::new(3, 2, 1);
        let provider = world.register_at_nacos(&service(0), &[instance(1)]);
        (0..40).for_each(|n| world.register(&service(n), instance(2)));
        world.run(5_000);
        let mut former = Vec::from_iter(world.nacos.connections.keys().copied());
        former.retain(|id| *id != provider);
        for connection in world.nacos.connections.values_mut() {
            connection.is_refused = is_refused;
        }
        for member in &mut world.members {
            member.machine.as_mut().unwrap().reconnect(2);
        }
        for _ in 0..100 {
            world.step();
            assert_eq!((here(&world).len(), there(&world).len()), (2, 2));
            assert!((1..40).all(|n| ports(&world.nacos.list(1, &service(n)).instances) == [2]));
        }
        assert!(!former.iter().any(|id| world.nacos.connections.contains_key(id)));
        world.deregister(&service(0), &instance(2));
        world.run(3_000);
        assert_eq!(ports(&there(&world)), [1]);
    }
}

#[test]
fn services_that_grow_are_spread_over_connections_and_leave_none_behind() {
    let mut world = World::new(1, 1, 1);
    let rows =
        |n_ports| (0..50).flat_map(move |n| (0..n_ports).map(move |port| (service(n), instance(port))));
    for n_ports in [1, 50] {
        rows(n_ports).for_each(|(service, row)| world.register(&service, row));
        world.run(10_000);
    }
    let sizes = world
        .nacos
        .connections
        .values()
        .map(|it| it.published.values().sum::<usize>());
    assert_eq!(sizes.filter(|n| *n > 0).collect::<Vec<_>>(), [500; 5]);
    let before = world.nacos.n_requests;
    world.run(60_000);
    assert_eq!(world.nacos.n_requests, before, "nothing is sent at rest");
    rows(50).for_each(|(service, row)| world.deregister(&service, &row));
    world.run(2_000);
    assert_eq!(world.nacos.connections.len(), 1, "only the subscriptions stay");
}

#[test]
fn an_awaited_service_is_subscribed_before_nacos_names_it_and_not_for_ever() {
    let mut world = World::new(1, 1, 1);
    world.run(500);
    let now = world.now().mono;
    (0..2).for_each(|n| {
        world.members[0]
            .machine
            .as_mut()
            .unwrap()
            .await_service(service(n), now)
    });
    world.register_at_nacos(&service(0), &[instance(1)]);
    world.run(1_000);
    assert_eq!(here(&world), [instance(1)]);
    world.run(95_000);
    assert!(
        world
            .nacos
            .connections
            .values()
            .flat_map(|it| &it.subscribed)
            .eq([&service(0)])
    );
}
