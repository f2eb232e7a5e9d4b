//! Nacos loses its data, or is set back to a backup.

use rollcall_core::Instance;
use rollcall_mirror::Side;

use crate::nacos::Disk;
use crate::world::World;
use crate::{instance, service};

const N_SERVICES: usize = 4;

fn register(world: &mut World, n: usize, port: u16, weight: f64) {
    let row = Instance {
        weight,
        is_persistent: true,
        ..instance(port)
    };
    world.nacos.operate(&service(n), |disk| {
        _ = disk.persistent.insert((service(n), port), row)
    });
}

fn deregister(world: &mut World, n: usize, port: u16) {
    world.nacos.operate(&service(n), |disk| {
        _ = disk.persistent.remove(&(service(n), port))
    });
}

/// What callers get of each service at Rollcall (0) or at Nacos (1).
fn served(world: &World, side: usize) -> Vec<Vec<(u16, f64)>> {
    (0..N_SERVICES)
        .map(|n| world.served(&service(n))[side].clone())
        .collect()
}

fn n_held(world: &World) -> usize {
    world
        .reports()
        .iter()
        .map(|it| it.held.len() + it.disputed.len())
        .sum()
}

/// Operators change persistent instances at Nacos, and Rollcall follows.
fn operate(world: &mut World) {
    for _ in 0..12 {
        let n = world.rng.usize(..N_SERVICES);
        let port = world.rng.u16(..3);
        match world.rng.u8(..5) {
            0 => deregister(world, n, port),
            weight => register(world, n, port, weight.into()),
        }
        world.run(1_500);
    }
    world.run(10_000);
    assert_eq!(served(world, 0), served(world, 1));
}

#[test]
fn no_persistent_instance_is_lost_or_set_back_until_nacos_is_repaired_or_an_operator_decides() {
    for seed in crate::seeds(8) {
        let mut world = World::new(3, 2, seed);
        operate(&mut world);
        let backup = world.nacos.disk.clone();
        operate(&mut world);
        let intact = world.nacos.disk.clone();
        let before = served(&world, 0);
        world
            .nacos
            .restart_with(if seed % 2 == 0 { Disk::default() } else { backup });
        let lost = intact.persistent.iter();
        let n_lost = lost
            .filter(|(key, row)| world.nacos.disk.persistent.get(key) != Some(row))
            .count();
        for second in 0..130 {
            if second == 60 {
                let member = world.rng.usize(..3);
                world.kill(member);
                world.start(member);
            }
            world.run(1_000);
            let found = served(&world, 0);
            let is_kept = |(n, rows): (usize, &Vec<_>)| rows.iter().all(|row| found[n].contains(row));
            assert!(
                before.iter().enumerate().all(is_kept),
                "seed {seed}: {found:?}, not {before:?}"
            );
        }
        assert_eq!(n_held(&world), n_lost, "seed {seed}");
        if seed % 4 < 2 {
            assert_eq!(world.settle(Side::Nacos), n_lost, "seed {seed}");
        } else {
            // One by one, so that the rest is no mass any more.
            for ((key, port), row) in &intact.persistent {
                world.nacos.operate(key, |disk| {
                    _ = disk.persistent.insert((key.clone(), *port), row.clone())
                });
                world.run(4_000);
            }
        }
        world.run(8_000);
        assert_eq!(
            (served(&world, 0), n_held(&world)),
            (served(&world, 1), 0),
            "seed {seed}"
        );
    }
}

#[test]
fn too_many_removals_stay_held_and_cost_nacos_no_more_requests() {
    let mut world = World::new(3, 1, 1);
    (0..3).for_each(|port| register(&mut world, 0, port, 1.0));
    world.run(8_000);
    world.allows_removals = false;
    (0..3).for_each(|port| deregister(&mut world, 0, port));
    world.run(40_000);
    world.allows_removals = true;
    register(&mut world, 0, 0, 2.0);
    let before = world.nacos.n_requests;
    world.run(60_000);
    assert_eq!(served(&world, 0)[0], [(0, 2.0), (1, 1.0), (2, 1.0)]);
    assert_eq!((n_held(&world), world.nacos.n_requests), (2, before));
}

#[test]
fn a_removal_between_two_owners_or_in_an_outage_is_followed() {
    for seed in crate::seeds(4) {
        let mut world = World::new(3, 2, seed);
        (0..N_SERVICES).for_each(|n| (0..2).for_each(|port| register(&mut world, n, port, 1.0)));
        world.run(8_000);
        let stopped = if seed % 2 == 0 { 0..3 } else { 0..1 };
        stopped.clone().for_each(|member| world.kill(member));
        (0..N_SERVICES).for_each(|n| deregister(&mut world, n, 0));
        world.run(1_000);
        match stopped.len() {
            1 => world.serving[0] = false,
            _ => stopped.for_each(|member| world.start(member)),
        }
        world.run(45_000);
        let listed = vec![vec![(1, 1.0)]; N_SERVICES];
        assert_eq!((served(&world, 0), n_held(&world)), (listed, 0), "seed {seed}");
    }
}
