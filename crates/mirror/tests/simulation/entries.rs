//! Batches with several entries at one address cross in both directions.

use rollcall_core::registry::ClientId;
use rollcall_core::{Instance, Metadata};

use crate::world::World;
use crate::{instance, service};

fn entry(protocol: &str) -> Instance {
    Instance {
        metadata: Metadata::from_pairs([("protocol".into(), protocol.into())]),
        ..instance(1)
    }
}

/// Checks the protocols and the weight that callers get at each member and at Nacos.
#[track_caller]
fn all_list(world: &World, protocols: &[&str], weight: f64) {
    let at_members = world.members.iter().map(|member| {
        let view = member.registry.read(&service(0), world.now()).0;
        Vec::from_iter(
            view.entries()
                .filter(|it| it.enabled)
                .map(|it| Instance::clone(it)),
        )
    });
    for list in at_members.chain([world.nacos.list(0, &service(0)).instances]) {
        let mut found = Vec::from_iter(
            list.iter()
                .map(|it| (it.metadata.get("protocol").unwrap(), it.weight)),
        );
        found.sort_by_key(|(protocol, _)| *protocol);
        assert_eq!(found, Vec::from_iter(protocols.iter().map(|it| (*it, weight))));
    }
}

/// A provider changes its batch with `publish`, and operators change its address on both sides.
fn follows(mut publish: impl FnMut(&mut World, Vec<Instance>)) {
    let mut world = World::new(3, 1, 1);
    for protocols in [
        &["dubbo", "tri"][..],
        &["dubbo", "rest"],
        &["rest"],
        &["dubbo", "rest"],
    ] {
        publish(&mut world, protocols.iter().copied().map(entry).collect());
        world.run(8_000);
        all_list(&world, protocols, 1.0);
    }
    world.nacos.set_override(&service(0), 1, 2.0, true);
    world.run(12_000);
    all_list(&world, &["dubbo", "rest"], 2.0);
    for (enabled, protocols) in [(false, &[][..]), (true, &["dubbo", "rest"])] {
        world.set_override(&service(0), 1, 3.0, enabled);
        world.run(12_000);
        all_list(&world, protocols, 3.0);
    }
    let n_requests = world.nacos.n_requests;
    world.run(20_000);
    assert_eq!(world.nacos.n_requests, n_requests, "both sides have come to rest");
}

#[test]
fn the_entries_of_a_provider_at_nacos_are_mirrored() {
    let mut connection = None;
    follows(|world, batch| {
        let id = *connection.get_or_insert_with(|| world.nacos.connect(0).unwrap());
        world.nacos.publish(id, &service(0), &batch);
    });
}

#[test]
fn the_entries_of_a_provider_here_are_exported() {
    follows(|world, batch| {
        world.write(|registry, turn| {
            let client = ClientId::new(registry.me(), 1);
            registry.open_client(client);
            registry.publish(client, &service(0), batch, turn).unwrap();
        });
    });
}
