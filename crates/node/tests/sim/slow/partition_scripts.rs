//! What callers see during and after a partition, one scripted case each.

use rollcall_node::Impairment;

use crate::sim::script::{HTTP, Script};

/// Five nodes. Service 0 has a gRPC and an HTTP client at node 0, and a gRPC client at node 4.
fn five() -> Script {
    let mut script = Script::of(5);
    for (client, at) in [(0, 0), (1, 4), (HTTP, 0)] {
        script.register(client, at, 0);
    }
    script.run(15);
    script.assert_everywhere(0, &[0, 1, HTTP]);
    script
}

#[test]
fn the_smaller_side_keeps_its_lists_also_of_the_clients_that_it_has_sent_away() {
    let mut script = five();
    script.prefer(1, 1);
    script.cut_off(&[3, 4]);
    script.run(100);
    assert_eq!(script.node_of(1), Some(1));
    script.assert_everywhere(0, &[0, 1, HTTP]);
    assert_eq!(script.all_unconfirmed(), [3, 4]);
    let unconfirmed = script.unconfirmed(3).unwrap();
    assert_eq!((unconfirmed.heard.len(), unconfirmed.unheard.len()), (1, 3));

    script.kill_client(0, 0);
    script.heal();
    script.run(5);
    script.assert_everywhere(0, &[1, HTTP]);
    assert_eq!(script.all_unconfirmed(), []);
}

#[test]
fn the_smaller_side_keeps_a_client_whose_connection_the_cut_has_silenced() {
    let mut script = five();
    script.cut_off(&[3, 4]);
    script.vanish_to(1, 1);
    script.run(100);
    script.assert_everywhere(0, &[0, 1, HTTP]);
    script.kill_client(1, 0);
    script.run(1);
    script.heal();
    script.run(5);
    script.assert_everywhere(0, &[0, HTTP]);
}

#[test]
fn the_smaller_side_takes_registrations_deregistrations_and_closed_connections() {
    let mut script = five();
    script.cut_off(&[3, 4]);
    script.run(40);
    for client in [2, 4, HTTP + 1] {
        script.register(client, 3, 1);
    }
    script.run(2);
    assert_eq!(script.list(4, 1), [2, 4, HTTP + 1]);
    script.deregister(2, 1);
    script.kill_client(4, 1);
    script.deregister(HTTP + 1, 1);
    script.run(2);
    script.assert_everywhere(1, &[]);
    script.heal();
    script.run(20);
}

#[test]
fn after_five_minutes_the_smaller_side_hides_silent_instances_unless_none_would_remain() {
    let mut script = five();
    script.register(2, 1, 1);
    script.register(HTTP + 1, 1, 1);
    script.register(HTTP + 2, 4, 0);
    script.prefer(1, 1);
    script.run(10);
    script.cut_off(&[3, 4]);
    script.run(290);
    assert_eq!(script.list(3, 0), [0, 1, HTTP, HTTP + 2]);
    assert!(!script.unconfirmed(3).unwrap().hides_silent);
    assert!(!script.acknowledges_heartbeats(3));

    script.run(30);
    assert!(script.unconfirmed(3).unwrap().hides_silent);
    assert!(script.acknowledges_heartbeats(3));
    for n in [3, 4] {
        assert_eq!(
            [script.list(n, 0), script.list(n, 1)],
            [vec![HTTP + 2], vec![2, HTTP + 1]]
        );
    }
    script.prefer(HTTP, 3);
    script.run(6);
    assert_eq!(script.list(4, 0), [HTTP, HTTP + 2], "a heartbeat shows it again");
    script.deregister(HTTP, 0);
    script.deregister(HTTP + 2, 0);
    script.run(1);
    assert_eq!(script.list(4, 0), [0, 1], "no list becomes empty");

    script.heal();
    script.run(5);
    script.assert_everywhere(0, &[0, 1]);
    script.assert_everywhere(1, &[2, HTTP + 1]);
}

#[test]
fn of_two_equal_sides_the_one_with_the_lowest_address_expires_instances() {
    for n_nodes in [2, 4] {
        let mut script = Script::of(n_nodes);
        script.register(0, 0, 0);
        script.register(1, n_nodes - 1, 0);
        script.run(15);
        let upper: Vec<usize> = (n_nodes / 2..n_nodes).collect();
        script.cut_off(&upper);
        script.run(45);
        assert_eq!(script.all_unconfirmed(), upper);
        assert_eq!(
            [script.list(0, 0), script.list(n_nodes - 1, 0)],
            [vec![0], vec![0, 1]]
        );
    }
}

#[test]
fn a_node_whose_peers_refuse_connections_expires_instances_as_a_single_one_does() {
    for n_nodes in [1, 2, 3] {
        let (mut script, last) = (Script::of(n_nodes), n_nodes - 1);
        script.register(HTTP, last, 0);
        script.run(10);
        (0..last).for_each(|n| script.kill(n));
        script.run(10);
        script.kill_client(HTTP, 0);
        script.run(16);
        assert_eq!((script.list(last, 0), script.all_unconfirmed()), (vec![], vec![]));
        assert!(script.acknowledges_heartbeats(last));
    }
}

#[test]
fn a_node_that_one_member_cannot_dial_gets_its_changes_through_a_relay() {
    let mut script = five();
    script.filter(&[0], 3);
    script.run(10);
    script.register(2, 0, 0);
    script.deregister(0, 0);
    script.run(6);
    script.assert_everywhere(0, &[1, 2, HTTP]);
    script.run(60);
    script.assert_everywhere(0, &[1, 2, HTTP]);
    assert_eq!(script.all_unconfirmed(), []);
}

/// Twelve services, so that each node owns some.
fn five_with_heartbeats() -> Script {
    let mut script = Script::of(5);
    for n in 0..12 {
        script.register(HTTP + n, n % 4, n as u64);
    }
    script.run(15);
    script
}

#[test]
fn a_node_that_nobody_can_dial_says_so_and_leaves_its_services_to_the_others() {
    let mut script = five_with_heartbeats();
    script.filter(&[0, 1, 2, 3], 4);
    for _ in 0..40 {
        script.run(1);
        (0..12).for_each(|n| script.assert_everywhere(n as u64, &[HTTP + n]));
    }
    assert_eq!(script.all_unconfirmed(), [4]);
    (0..12).for_each(|n| script.kill_client(HTTP + n, n as u64));
    script.run(17);
    assert!((0..12).all(|n| script.list(0, n).is_empty()));
}

#[test]
fn a_write_counts_although_its_owner_can_dial_nobody() {
    let mut script = five_with_heartbeats();
    script.filter_from(4, &[0, 1, 2, 3]);
    (0..12).for_each(|n| script.deregister(HTTP + n, n as u64));
    script.run(2);
    for service in 0..12 {
        assert!((0..4).all(|n| script.list(n, service).is_empty()), "{service}");
    }
}

#[test]
fn a_node_that_returns_shortens_no_list() {
    let mut script = five_with_heartbeats();
    script.cut_off(&[4]);
    script.run(60);
    script.heal();
    script.run(20);
    (0..12).for_each(|n| script.assert_everywhere(n as u64, &[HTTP + n]));
}

#[test]
fn nobody_sees_the_steps_of_a_backlog() {
    let mut script = five();
    script.cut_off(&[3]);
    script.register(2, 0, 0);
    // So many ends of connections that the backlog takes several frames.
    for _ in 0..20 {
        script.register(4, 0, 1);
        script.run(1);
    }
    script.deregister(2, 0);
    script.heal();
    script.run(5);
    script.assert_everywhere(0, &[0, 1, HTTP]);
}

#[test]
fn a_node_that_has_restarted_in_a_cut_drops_what_has_left_meanwhile() {
    let mut script = five();
    script.register(2, 1, 0);
    script.run(25);
    script.cut_off(&[2]);
    script.kill(2);
    script.start(2);
    script.run(25);
    script.deregister(0, 0);
    script.kill_client(2, 0);
    script.run(2);
    assert_eq!(script.list(2, 0), [0, 1, 2, HTTP]);
    script.heal();
    script.run(6);
    script.assert_everywhere(0, &[1, HTTP]);
}

#[test]
fn an_instance_of_a_disk_snapshot_stays_until_the_log_of_its_new_node_has_arrived() {
    let mut script = five();
    script.cut_off(&[0, 4]);
    for n in 1..4 {
        script.kill(n);
        script.start(n);
    }
    script.run(25);
    script.register(1, 0, 0);
    script.run(1);
    script.cut_between(&[0], &[1, 2, 3]);
    for _ in 0..10 {
        script.run(1);
        script.assert_everywhere(0, &[0, 1, HTTP]);
    }
}

#[test]
fn a_member_that_stays_lost_keeps_no_dead_instance_of_a_disk_snapshot_listed() {
    let mut script = Script::of(3);
    script.register(0, 1, 0);
    script.register(1, 1, 0);
    script.run(25);
    script.cut_off(&[0]);
    script.kill(0);
    script.start(0);
    script.run(25);
    script.kill_client(0, 0);
    script.run(2);
    assert_eq!(script.list(0, 0), [0, 1]);
    script.cut_off(&[2]);
    script.run(15);
    assert_eq!(script.list(0, 0), [1]);
}

#[test]
fn a_deregistration_outlives_the_node_that_took_it_in_a_cut() {
    let mut script = five();
    script.cut_off(&[3, 4]);
    script.run(2);
    script.deregister(1, 0);
    script.run(2);
    script.kill(4);
    script.run(2);
    assert_eq!(
        [script.list(0, 0), script.list(3, 0)],
        [vec![0, 1, HTTP], vec![0, HTTP]]
    );
    script.heal();
    script.run(6);
    script.assert_everywhere(0, &[0, HTTP]);
}

#[test]
fn a_deregistration_counts_on_a_side_that_has_not_heard_of_the_registration() {
    let mut script = five();
    script.cut_off(&[3, 4]);
    script.run(10);
    script.register(HTTP + 1, 0, 1);
    script.run(3);
    script.prefer(HTTP + 1, 4);
    script.deregister(HTTP + 1, 1);
    script.run(1);
    script.heal();
    script.run(6);
    script.assert_everywhere(1, &[]);
}

#[test]
fn a_healing_does_not_revive_a_client_that_has_moved_and_deregistered() {
    let mut script = five();
    script.prefer(1, 1);
    script.cut_off(&[3, 4]);
    script.run(34);
    assert_eq!(script.node_of(1), Some(1));
    script.deregister(1, 0);
    script.heal();
    script.run(5);
    script.assert_everywhere(0, &[0, HTTP]);
}

#[test]
fn a_deregistration_is_remembered_through_a_cut_that_outlasts_the_life_of_tombstones() {
    let mut script = Script::of(3);
    for n in 0..12 {
        script.register(HTTP + n, 0, n as u64);
    }
    script.run(15);
    script.cut_off(&[2]);
    script.run(10);
    (0..12).for_each(|n| script.deregister(HTTP + n, n as u64));
    script.run(200);
    script.heal();
    script.run(6);
    (0..12).for_each(|n| script.assert_everywhere(n, &[]));
}

#[test]
fn the_hello_of_a_node_that_seems_gone_and_hears_nobody_revives_none_of_its_clients() {
    let mut script = Script::of(3);
    script.register(0, 2, 0);
    script.run(15);
    script.misdirect(&[0, 1], 2);
    script.run(1);
    script.deafen(&[0, 1], 2);
    script.run(12);
    script.kill_client(0, 0);
    script.run(60);
    assert_eq!([script.list(0, 0), script.list(1, 0)], [[]; 2]);
}

/// Twelve services, whose clients know all three nodes.
fn three_with_heartbeats_anywhere() -> Script {
    let mut script = Script::of(3);
    (0..12).for_each(|n| script.register_anywhere(HTTP + n, n as u64));
    script.run(15);
    script
}

#[test]
fn a_node_that_is_cut_off_swallows_no_heartbeat() {
    let mut script = three_with_heartbeats_anywhere();
    script.cut_off(&[2]);
    script.run(20);
    for _ in 0..60 {
        script.run(1);
        (0..12).for_each(|n| script.assert_everywhere(n as u64, &[HTTP + n]));
    }
    script.heal();
    script.run(25);
    assert!(script.acknowledges_heartbeats(2));
    assert_eq!(script.node(2).reports.impairment(), Some(Impairment::Recovering));
    script.run(10);
    assert_eq!(script.node(2).reports.impairment(), None);
}

#[test]
fn behind_a_flapping_link_a_dead_instance_is_unhealthy_within_twice_its_timeout() {
    for period in [8, 10, 12] {
        let mut script = three_with_heartbeats_anywhere();
        // One client dies in each of the first twelve seconds.
        for second in 0..42_usize {
            match second % period {
                0 => script.cut_off(&[2]),
                4 => script.heal(),
                _ => {}
            }
            if second < 12 {
                script.kill_client(HTTP + second, second as u64);
            }
            if let Some(service) = second.checked_sub(30) {
                assert_eq!(
                    [0, 1].map(|n| script.list(n, service as u64)),
                    [[]; 2],
                    "{period}"
                );
            }
            script.run(1);
        }
    }
}

#[test]
fn after_a_cut_between_all_nodes_one_of_them_owns_services_at_once() {
    let mut script = three_with_heartbeats_anywhere();
    script.isolate_all();
    script.run(40);
    assert_eq!(script.all_unconfirmed(), [0, 1, 2]);
    script.heal();
    script.run(6);
    assert!((0..3).any(|n| script.node(n).reports.impairment().is_none()));
    (0..12).for_each(|n| script.assert_everywhere(n as u64, &[HTTP + n]));
}
