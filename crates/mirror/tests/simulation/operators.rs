//! Operators take instances offline and change weights, on either side.

use rollcall_core::Instance;
use rollcall_mirror::Side;

use crate::world::World;
use crate::{instance, service};

/// Port 1 is registered at Nacos, 2 at Rollcall, and 3 is persistent.
fn with_all_kinds(seed: u64) -> World {
    let mut world = World::new(3, 2, seed);
    world.register_at_nacos(&service(1), &[instance(1)]);
    world.register(&service(2), instance(2));
    let persistent = Instance {
        is_persistent: true,
        ..instance(3)
    };
    world.nacos.disk.persistent.insert((service(3), 3), persistent);
    world.run(12_000);
    world
}

fn set(world: &mut World, side: Side, port: u16, weight: f64, enabled: bool) {
    match side {
        Side::Nacos => world
            .nacos
            .set_override(&service(port.into()), port, weight, enabled),
        Side::Rollcall => world.set_override(&service(port.into()), port, weight, enabled),
    }
}

fn both_serve(world: &World, port: u16, weight: Option<f64>) -> bool {
    let expected = Vec::from_iter(weight.map(|weight| (port, weight)));
    world.served(&service(port.into())) == [expected.clone(), expected]
}

#[test]
fn offline_reaches_the_callers_of_both_sides_within_three_seconds() {
    for (port, side) in (1..=3).flat_map(|port| [(port, Side::Nacos), (port, Side::Rollcall)]) {
        let mut world = with_all_kinds(1);
        set(&mut world, side, port, 1.0, false);
        world.run(3_000);
        assert!(both_serve(&world, port, None), "{port} at {side:?}");
    }
}

#[test]
fn the_last_change_on_either_side_holds_on_both_also_under_new_owners() {
    for seed in 0..6 {
        let mut world = with_all_kinds(seed);
        let mut expected = [Some(1.0); 4];
        for step in 0..30 {
            let port = world.rng.u16(1..=3);
            let weight = f64::from(world.rng.u8(..3));
            let enabled = world.rng.bool();
            // Nacos does not show a native instance that was disabled here.
            let is_shown = !world.nacos.admin_list(0, &service(port.into())).is_empty();
            let side = if is_shown && world.rng.bool() {
                Side::Nacos
            } else {
                Side::Rollcall
            };
            set(&mut world, side, port, weight, enabled);
            expected[usize::from(port)] = enabled.then_some(weight);
            world.run(14_000);
            if step % 10 == 9 {
                let member = world.rng.usize(1..3);
                world.kill(member);
                world.start(member);
                world.run(14_000);
            }
            let found = [1, 2, 3].map(|n| world.served(&service(n)));
            let is_right = (1..=3).all(|port| both_serve(&world, port, expected[usize::from(port)]));
            assert!(
                is_right,
                "seed {seed}, step {step}, {port} at {side:?}: {found:?}, not {expected:?}"
            );
            assert!(
                world.reports().iter().all(|it| it.is_equal),
                "seed {seed}, step {step}: {:?}",
                world.reports()
            );
        }
    }
}

#[test]
fn a_change_that_is_taken_back_at_once_leaves_no_trace() {
    for (port, pause) in (1..=3).flat_map(|port| [100, 400, 900, 2_000].map(|pause| (port, pause))) {
        let mut world = with_all_kinds(1);
        set(&mut world, Side::Rollcall, port, 1.0, false);
        world.run(pause);
        set(&mut world, Side::Rollcall, port, 1.0, true);
        for _ in 0..150 {
            world.step();
            assert_eq!(
                world.served(&service(port.into()))[0],
                [(port, 1.0)],
                "after {pause}"
            );
        }
        assert!(both_serve(&world, port, Some(1.0)), "{port} after {pause}");
    }
}

#[test]
fn a_provider_that_changes_its_weight_leaves_no_override_on_either_side() {
    let mut world = with_all_kinds(1);
    for weight in [5.0, 1.0, 7.0] {
        world.register(
            &service(2),
            Instance {
                weight,
                ..instance(2)
            },
        );
        world.run(700);
    }
    world.run(15_000);
    assert!(both_serve(&world, 2, Some(7.0)) && world.nacos.disk.overrides.is_empty());
    assert!(world.members[0].registry.overridden_services().is_empty());
}

#[test]
fn an_override_of_a_former_instance_at_the_address_disables_no_new_one() {
    let mut world = with_all_kinds(1);
    world.nacos.set_override(&service(2), 9, 1.0, false);
    world.register(&service(2), instance(9));
    for _ in 0..150 {
        world.step();
        assert_eq!(world.served(&service(2))[0], [(2, 1.0), (9, 1.0)]);
    }
    assert_eq!(world.served(&service(2))[1], [(2, 1.0), (9, 1.0)]);
}

#[test]
fn an_override_that_no_owner_has_seen_come_is_named_until_an_operator_decides() {
    for (winner, weight) in [(Side::Nacos, 4.0), (Side::Rollcall, 1.0)] {
        let mut world = with_all_kinds(1);
        let owns = |it: &crate::world::Process| it.machine.as_ref().unwrap().owned().contains(&service(2));
        let owner = world.members.iter().position(owns).unwrap();
        world.kill(owner);
        set(&mut world, Side::Nacos, 2, 4.0, true);
        world.run(2_000);
        world.start(owner);
        world.run(20_000);
        assert_eq!(world.served(&service(2)), [[(2, 1.0)], [(2, 4.0)]]);
        assert_eq!(world.reports().iter().flat_map(|it| &it.disputed).count(), 1);
        assert_eq!(world.settle(winner), 1);
        world.run(8_000);
        assert!(both_serve(&world, 2, Some(weight)), "{winner:?}");
    }
}
