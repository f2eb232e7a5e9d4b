//! The scenarios of the official clients that need no restart. Provider and consumer use different nodes.

use std::collections::BTreeSet;

use anyhow::{Context, Result, ensure};
use cluster_tests::wait::try_eventually;
use cluster_tests::{SharedCluster, unique};
use futures_util::future::try_join_all;
use rollcall_client::{
    Client, ClientBuilder, EmptyProtection, Error, Filter, Origin, Publication, Transport,
};
use serde::Deserialize;

use crate::support::{
    PATIENCE, at, hears, in_both_transports, list_where, lists, patient, ports, sees, until,
};

pub(crate) static CLUSTER: SharedCluster = SharedCluster::of(2);

/// Two servers of one cluster, and how to talk to them.
pub(crate) struct Target {
    pub(crate) servers: [String; 2],
    pub(crate) transport: Transport,
}

impl Target {
    fn builder(&self, server: usize) -> ClientBuilder {
        // A poll may find an empty list before its push arrives.
        patient(&self.servers[server], self.transport).empty_protection(EmptyProtection::Off)
    }

    fn clients(&self) -> Result<(Client, Client)> {
        Ok((self.builder(0).build()?, self.builder(1).build()?))
    }
}

macro_rules! scenarios {
    ($($name:ident),* $(,)?) => {
        mod on_rollcall {
            use super::{CLUSTER, Target, in_both_transports};
            $(
                #[tokio::test]
                async fn $name() -> anyhow::Result<()> {
                    let cluster = CLUSTER.get().await;
                    let servers = [0, 1].map(|i| cluster.node(i).http_address().to_string());
                    in_both_transports(async |transport| super::$name(&Target { servers: servers.clone(), transport }).await).await
                }
            )*
        }
    };
}

scenarios!(
    an_instance_is_listed_with_all_its_fields_until_its_guard_ends,
    only_healthy_enabled_instances_with_a_weight_are_chosen,
    a_watch_tells_what_was_added_changed_and_removed,
    a_dropped_watch_can_be_opened_again,
    a_batch_is_replaced_whole_and_leaves_other_guards_alone,
    groups_namespaces_and_unusual_names_are_kept_apart,
    services_are_listed_in_pages,
    a_hundred_instances_come_and_go,
    the_instances_of_a_dead_process_go,
    a_persistent_instance_outlives_its_client_if_it_is_detached,
    an_instance_of_two_publishers_stays_until_both_have_left,
    a_rejected_instance_leaves_the_others_registered,
    shutdown_deregisters_and_ends_the_watches,
    contents_are_kept_to_the_byte,
    a_watch_hears_of_each_content_and_of_the_removal,
    a_watch_of_each_of_many_configurations_gets_the_newest,
    a_publication_with_a_stale_condition_is_a_conflict,
    a_typed_watch_keeps_the_last_good_value,
);

pub(crate) async fn an_instance_is_listed_with_all_its_fields_until_its_guard_ends(
    target: &Target,
) -> Result<()> {
    let ((provider, consumer), service) = (target.clients()?, unique("fields"));
    let texts = [
        ("empty", ""),
        ("json", r#"{"a":["b\\"]}"#),
        ("k=&,", "a=b,c&d+%20"),
        ("lines", "a\r\nb"),
        ("ü", "订单 🙂"),
    ];
    let instance = texts.iter().fold(
        at(81).with_cluster("east").with_weight(99.5),
        |i, (key, value)| i.with_metadata(key, value),
    );
    let registration = provider.register(&service, instance).await?;
    let list = lists(&consumer, &service, &[81]).await?;
    let listed = &list.instances()[0];
    assert_eq!(
        (listed.ip(), listed.cluster(), listed.weight()),
        ("127.0.0.1", "east", 99.5)
    );
    assert!(listed.is_healthy() && listed.is_enabled() && listed.is_ephemeral() && listed.id().is_some());
    assert_eq!(listed.metadata_entries().collect::<Vec<_>>(), texts);
    assert_eq!(list.origin(), Origin::Server);
    registration.end().await?;
    lists(&consumer, &service, &[]).await.map(drop)
}

async fn only_healthy_enabled_instances_with_a_weight_are_chosen(target: &Target) -> Result<()> {
    let ((provider, consumer), service) = (target.clients()?, unique("choice"));
    // A heartbeat would make it healthy.
    let times = [
        "preserved.heart.beat.interval",
        "preserved.heart.beat.timeout",
        "preserved.ip.delete.timeout",
    ];
    let unhealthy = times
        .iter()
        .fold(at(3).with_healthy(false), |i, key| i.with_metadata(key, "600000"));
    let west = at(2)
        .with_cluster("west")
        .with_weight(0.25)
        .with_metadata("version", "2");
    let _guard = provider
        .register_all(
            &service,
            [
                at(1),
                west,
                unhealthy,
                at(4).with_enabled(false),
                at(5).with_weight(0.0),
            ],
        )
        .await?;
    let mut watch = consumer.watch(&service).await?;
    sees(&mut watch, &[1, 2, 3, 5]).await?;
    let chosen = |filter: Filter| {
        (0..500)
            .filter_map(|_| Some(watch.choose_with(&filter)?.port()))
            .collect::<BTreeSet<_>>()
    };
    assert_eq!(
        (0..500)
            .filter_map(|_| Some(watch.choose()?.port()))
            .collect::<BTreeSet<_>>(),
        [1, 2].into()
    );
    assert_eq!(chosen(Filter::new().cluster("west")), [2].into());
    assert_eq!(
        chosen(Filter::new().cluster("west").cluster("DEFAULT")),
        [1, 2].into()
    );
    assert_eq!(chosen(Filter::new().metadata("version", "2")), [2].into());
    assert_eq!(chosen(Filter::new().metadata("version", "3")), [].into());
    assert_eq!(chosen(Filter::new().include_unhealthy()), [1, 2, 3].into());
    Ok(())
}

pub(crate) async fn a_watch_tells_what_was_added_changed_and_removed(target: &Target) -> Result<()> {
    let ((provider, consumer), service) = (target.clients()?, unique("changes"));
    let mut watch = consumer.watch(&service).await?;
    assert!(watch.next().await.context("no first list")?.list().is_empty());
    let mut first = provider.register(&service, at(1)).await?;
    assert_eq!(ports(sees(&mut watch, &[1]).await?.added()), [1]);
    first.update([at(1).with_weight(3.0)]).await?;
    let change = list_where(&mut watch, |list| {
        list.instances().iter().any(|i| i.weight() == 3.0)
    })
    .await?;
    assert_eq!(
        [
            ports(change.added()),
            ports(change.changed()),
            ports(change.removed())
        ],
        [vec![], vec![1], vec![]]
    );
    let second = target.builder(0).build()?.register(&service, at(2)).await?;
    assert_eq!(ports(sees(&mut watch, &[1, 2]).await?.added()), [2]);
    drop(first);
    assert_eq!(ports(sees(&mut watch, &[2]).await?.removed()), [1]);
    drop(second);
    assert_eq!(ports(sees(&mut watch, &[]).await?.removed()), [2]);
    Ok(())
}

pub(crate) async fn a_dropped_watch_can_be_opened_again(target: &Target) -> Result<()> {
    let ((provider, consumer), service) = (target.clients()?, unique("again"));
    let (first, mut second) = (consumer.watch(&service).await?, consumer.watch(&service).await?);
    drop(first);
    let _one = provider.register(&service, at(1)).await?;
    sees(&mut second, &[1]).await?;
    drop(second);
    let mut third = consumer.watch(&service).await?;
    let _two = provider.register(&service, at(2)).await?;
    sees(&mut third, &[1, 2]).await.map(drop)
}

async fn a_batch_is_replaced_whole_and_leaves_other_guards_alone(target: &Target) -> Result<()> {
    let ((provider, consumer), service) = (target.clients()?, unique("batch"));
    let mut batch = provider.register_all(&service, [1, 2, 3].map(at)).await?;
    let other = provider.register(&service, at(9)).await?;
    lists(&consumer, &service, &[1, 2, 3, 9]).await?;
    batch.update([3, 4].map(at)).await?;
    lists(&consumer, &service, &[3, 4, 9]).await?;
    batch.end().await?;
    lists(&consumer, &service, &[9]).await?;
    other.end().await?;
    lists(&consumer, &service, &[]).await.map(drop)
}

pub(crate) async fn groups_namespaces_and_unusual_names_are_kept_apart(target: &Target) -> Result<()> {
    let (name, namespace) = (unique("providers:com.example.Api:1.0.0:"), unique("space"));
    let (public, other) = (
        target.builder(0).namespace("").build()?,
        target.builder(0).namespace(&namespace).build()?,
    );
    let grouped = format!("G_1-a.b:c@@{name}");
    let _guards = (
        public.register(&name, at(1)).await?,
        public.register(&grouped, at(2)).await?,
        other.register(&name, at(3)).await?,
    );
    let data_id = unique("spaces");
    let mut watches = (
        public.watch_config(&data_id).await?,
        other.watch_config(&data_id).await?,
    );
    target
        .builder(1)
        .namespace("public")
        .build()?
        .publish_config(&data_id, "one")
        .await?;
    target
        .builder(1)
        .namespace(&namespace)
        .build()?
        .publish_config(&data_id, "two")
        .await?;
    hears(&mut watches.0, Some("one")).await?;
    hears(&mut watches.1, Some("two")).await?;
    for (client, service, port) in [(&public, &name, 1), (&public, &grouped, 2), (&other, &name, 3)] {
        sees(&mut client.watch(service).await?, &[port]).await?;
    }
    Ok(())
}

pub(crate) async fn services_are_listed_in_pages(target: &Target) -> Result<()> {
    let ((provider, _), group) = (target.clients()?, unique("pages"));
    let _guards = try_join_all((0..7).map(|n| provider.register(format!("{group}@@s{n}"), at(1)))).await?;
    try_eventually(PATIENCE, || async {
        let pages = try_join_all((1..=4).map(|page| provider.services(&group, page, 3))).await?;
        ensure!(
            pages
                .iter()
                .map(|page| (page.names.len(), page.total))
                .eq([(3, 7), (3, 7), (1, 7), (0, 7)]),
            "{pages:?}"
        );
        let names: BTreeSet<_> = pages.into_iter().flat_map(|page| page.names).collect();
        ensure!(names == (0..7).map(|n| format!("s{n}")).collect(), "{names:?}");
        Ok(())
    })
    .await
}

/// Over HTTP the datagram of such a list is compressed.
async fn a_hundred_instances_come_and_go(target: &Target) -> Result<()> {
    let ((provider, consumer), service) = (target.clients()?, unique("hundred"));
    let mut watch = consumer.watch(&service).await?;
    let guards = try_join_all((1..=100).map(|port| provider.register(&service, at(port)))).await?;
    list_where(&mut watch, |list| list.len() == 100).await?;
    drop(guards);
    sees(&mut watch, &[]).await?;
    until("a push", || consumer.status().counters.pushes > 0).await
}

async fn the_instances_of_a_dead_process_go(target: &Target) -> Result<()> {
    let (builder, service) = (target.builder(0), unique("death"));
    let times = [
        ("heart.beat.interval", "200"),
        ("heart.beat.timeout", "1000"),
        ("ip.delete.timeout", "1000"),
    ];
    let instance = times.iter().fold(at(1), |i, (key, value)| {
        i.with_metadata(&format!("preserved.{key}"), value)
    });
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()?;
    let name = service.clone();
    let registered = runtime
        .spawn(async move { builder.build()?.register(name, instance).await })
        .await;
    let consumer = target.builder(1).build()?;
    let listed = lists(&consumer, &service, &[1]).await;
    runtime.shutdown_background();
    let _guard = (registered??, listed?);
    lists(&consumer, &service, &[]).await.map(drop)
}

async fn a_persistent_instance_outlives_its_client_if_it_is_detached(target: &Target) -> Result<()> {
    let ((provider, consumer), service) = (target.clients()?, unique("persistent"));
    // The nodes probe these ports.
    let listeners = [
        std::net::TcpListener::bind("127.0.0.1:0")?,
        std::net::TcpListener::bind("127.0.0.1:0")?,
    ];
    let mut both = [
        listeners[0].local_addr()?.port(),
        listeners[1].local_addr()?.port(),
    ];
    both.sort_unstable();
    provider
        .register(&service, at(both[0]).persistent())
        .await?
        .detach();
    let _guard = provider.register(&service, at(both[1]).persistent()).await?;
    assert!(
        lists(&consumer, &service, &both)
            .await?
            .instances()
            .iter()
            .all(|i| !i.is_ephemeral())
    );
    provider.shutdown().await?;
    lists(&consumer, &service, &both[..1]).await?;
    consumer.deregister_persistent(&service, at(both[0])).await?;
    lists(&consumer, &service, &[]).await.map(drop)
}

/// Over HTTP the instance is gone until the next heartbeat of the other publisher.
async fn an_instance_of_two_publishers_stays_until_both_have_left(target: &Target) -> Result<()> {
    let ((one, other), service) = (target.clients()?, unique("twice"));
    let instance = at(1).with_metadata("preserved.heart.beat.interval", "200");
    let (first, second) = (
        one.register(&service, instance.clone()).await?,
        other.register(&service, instance).await?,
    );
    first.end().await?;
    lists(&one, &service, &[1]).await?;
    second.end().await?;
    lists(&one, &service, &[]).await.map(drop)
}

async fn a_rejected_instance_leaves_the_others_registered(target: &Target) -> Result<()> {
    let ((provider, _), service) = (target.clients()?, unique("rejected"));
    let too_long = |port| at(port).with_metadata("key", &"x".repeat(2000));
    let mut good = provider.register(&service, at(1)).await?;
    let errors = [
        provider.register(&service, too_long(2)).await.err(),
        good.update([too_long(1)]).await.err(),
        provider
            .register_in_background(&service, [too_long(3)])?
            .confirmed()
            .await
            .err(),
    ];
    for error in errors {
        std::assert_matches!(&error, Some(Error::Rejected { code: 400, message }) if message.contains("1024"),
            "{error:?}"
        );
    }
    let _more = provider.register(&service, at(4)).await?;
    assert_eq!(
        lists(&provider, &service, &[1, 4]).await?.instances()[0].metadata("key"),
        None
    );
    Ok(())
}

pub(crate) async fn shutdown_deregisters_and_ends_the_watches(target: &Target) -> Result<()> {
    let ((provider, consumer), service) = (target.clients()?, unique("shutdown"));
    provider.register(&service, at(1)).await?.detach();
    let mut watch = provider.watch(&service).await?;
    sees(&mut watch, &[1]).await?;
    lists(&consumer, &service, &[1]).await?;
    provider.shutdown().await?;
    while watch.next().await.is_some() {}
    assert_eq!(provider.instances(&service).await, Err(Error::Closed));
    assert_eq!(
        provider.status().connection,
        rollcall_client::ConnectionState::Closed
    );
    provider.shutdown().await?;
    lists(&consumer, &service, &[]).await.map(drop)
}

async fn has_content(client: &Client, name: &str, expected: Option<&str>) -> Result<()> {
    try_eventually(PATIENCE, || async {
        let config = client.config(name).await?;
        ensure!(
            config.as_ref().map(|config| config.content()) == expected,
            "{name} is {config:?}"
        );
        Ok(())
    })
    .await
}

pub(crate) async fn contents_are_kept_to_the_byte(target: &Target) -> Result<()> {
    let ((author, reader), name) = (target.clients()?, unique("bytes"));
    assert_eq!(reader.config(&name).await?, None);
    for content in [
        " a\t\r\n\u{a0}b\n\n",
        "订单 🙂 \"'\\ &=+%41",
        &"0123456789".repeat(20_480),
    ] {
        author.publish_config(&name, content).await?;
        has_content(&reader, &name, Some(content)).await?;
    }
    author.remove_config(&name).await?;
    has_content(&reader, &name, None).await
}

pub(crate) async fn a_watch_hears_of_each_content_and_of_the_removal(target: &Target) -> Result<()> {
    let ((author, reader), name) = (target.clients()?, format!("G:1@@{}", unique("listen")));
    let mut watch = reader.watch_config(&name).await?;
    assert_eq!(watch.next().await, Some(None));
    for content in [Some("one"), Some("two"), None, Some("one")] {
        match content {
            Some(content) => author.publish_config(&name, content).await?,
            None => author.remove_config(&name).await?,
        }
        hears(&mut watch, content).await?;
    }
    Ok(())
}

/// They need two listen requests.
pub(crate) async fn a_watch_of_each_of_many_configurations_gets_the_newest(target: &Target) -> Result<()> {
    let ((author, reader), stem) = (target.clients()?, unique("many"));
    let names: Vec<_> = (0..600).map(|n| format!("{stem}-{n}")).collect();
    let mut watches = try_join_all(names.iter().map(|name| reader.watch_config(name))).await?;
    try_join_all(
        names
            .iter()
            .step_by(3)
            .map(|name| author.publish_config(name, name)),
    )
    .await?;
    for (watch, name) in watches.iter_mut().zip(&names).step_by(3) {
        hears(watch, Some(name)).await?;
    }
    Ok(())
}

async fn a_publication_with_a_stale_condition_is_a_conflict(target: &Target) -> Result<()> {
    let ((author, _), name) = (target.clients()?, unique("swap") + ".yml");
    // Waits until the store takes writes: a publication with a condition is not repeated.
    author.publish_config(unique("first"), "any").await?;
    author
        .publish_config(&name, Publication::new("one").if_absent())
        .await?;
    assert_eq!(
        author
            .publish_config(&name, Publication::new("x").if_absent())
            .await,
        Err(Error::Conflict)
    );
    let seen = author.config(&name).await?.context("missing")?;
    assert_eq!(seen.content_type(), "yaml");
    author
        .publish_config(&name, Publication::new("two").if_md5(seen.md5()))
        .await?;
    assert_eq!(
        author
            .publish_config(&name, Publication::new("x").if_md5(seen.md5()))
            .await,
        Err(Error::Conflict)
    );
    has_content(&author, &name, Some("two")).await
}

#[derive(Debug, Deserialize)]
struct Limits {
    rate: u32,
}

pub(crate) async fn a_typed_watch_keeps_the_last_good_value(target: &Target) -> Result<()> {
    let (author, _) = target.clients()?;
    for (extension, form) in [
        ("json", "\u{feff}{\"rate\": N}"),
        ("toml", "rate = N"),
        ("yaml", "rate: N"),
    ] {
        let name = format!("{}.{extension}", unique("typed"));
        std::assert_matches!(
            author.watch_config_as::<Limits>(&name).await,
            Err(Error::NotFound { .. })
        );
        author.publish_config(&name, form.replace('N', "1")).await?;
        let mut watch = try_eventually(PATIENCE, || async {
            Ok(author.watch_config_as::<Limits>(&name).await?)
        })
        .await?;
        assert_eq!(watch.next().await.context("no value")?.rate, 1);
        author.publish_config(&name, form.replace('N', "-1")).await?;
        until("the error", || {
            matches!(watch.error(), Some(Error::BadContent { .. }))
        })
        .await?;
        author.remove_config(&name).await?;
        until("the removal", || {
            matches!(watch.error(), Some(Error::NotFound { .. }))
        })
        .await?;
        assert_eq!(watch.latest().rate, 1);
        author.publish_config(&name, form.replace('N', "2")).await?;
        assert_eq!(
            tokio::time::timeout(PATIENCE, watch.next())
                .await?
                .context("no value")?
                .rate,
            2
        );
        assert_eq!(watch.error(), None);
    }
    Ok(())
}
