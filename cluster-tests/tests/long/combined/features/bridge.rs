//! What only the run with a bridge has: callers at Nacos, persistent instances that live there, and overrides that cross.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use cluster_tests::wait::try_eventually;
use cluster_tests::{Instance, SdkClient};
use futures_util::future::try_join_all;
use tokio::time::{sleep, timeout};

use super::providers::{accept_all, register_database};
use super::readers::Subscriber;
use crate::combined::judge::Judge;
use crate::combined::ledger::{Reader, called};
use crate::combined::name_servers::OWN_IP;
use crate::combined::stage::{CALLER, N_MEMBERS, REQUEST_TIMEOUT, Stage};
use crate::combined::timeline::{RECOVERY, TICK, secs};

pub(super) async fn subscriber(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    let subscriber = Subscriber {
        client: stage.nacos()?.sdk_client(CALLER).await,
        place: "Nacos".into(),
        reader: Reader::AtNacos,
        cluster: None,
        pause: TICK,
    };
    subscriber.watch(stage, judge, &stage.services).await
}

/// It is registered at west. No node ever gives a list without it, also while Nacos is unreachable.
pub(super) async fn persistent(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    let service = &stage
        .west
        .cluster
        .service_owned_by(stage.victim, "database")
        .await?;
    let port = register_database(stage, service, OWN_IP).await?;
    let address = [port.local_addr()?.to_string()];
    let lists_it = async |node: usize| {
        let listed = timeout(REQUEST_TIMEOUT, stage.west.http(node).list(service))
            .await
            .ok()?;
        Some(listed.ok()?.expect(&address))
    };
    let each = (0..N_MEMBERS).map(async |node| {
        let is_listed = || async { lists_it(node).await.context("no response")? };
        try_eventually(secs(30), is_listed).await?;
        judge.is_set_up.set(true);
        loop {
            if let Some(result) = lists_it(node).await {
                judge.check(&format!("node {node}"), result);
            }
            sleep(3 * TICK).await;
        }
    });
    tokio::try_join!(accept_all(port), try_join_all(each)).map(|(_, _): (_, Vec<()>)| ())
}

/// Two providers at Nacos get timed overrides, and restart. The overrides end during the failure, on both sides.
pub(super) async fn overrides(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    const DURATION: Duration = secs(45);
    let (nacos, timeline) = (stage.nacos()?, &stage.timeline);
    let service = &stage
        .west
        .cluster
        .service_owned_by(stage.victim, "payments")
        .await?;
    let instances = [1, 2].map(|n| Instance::at(&format!("127.9.1.{n}"), 9000 + n));
    let start_providers = async || {
        let mut providers = Vec::new();
        for instance in &instances {
            let client = nacos.sdk_client(&instance.ip).await;
            client.register(service, instance).await?;
            providers.push(client);
        }
        anyhow::Ok(providers)
    };
    let callers = [
        ("the caller at Nacos", nacos.sdk_client(CALLER).await),
        (
            "the caller at west",
            stage.west.sdk_client(stage.bystander(), CALLER).await,
        ),
    ];
    let has = |caller: &SdkClient, wanted: &[(u16, f64)]| {
        let mut listed = Vec::from_iter(
            called(caller.latest(service))
                .iter()
                .map(|it| (it.port, it.weight)),
        );
        listed.sort_by_key(|(port, _)| *port);
        ensure!(listed == wanted, "has {listed:?}, and not {wanted:?}");
        Ok(())
    };
    let all_get = async |wanted: &[(u16, f64)]| {
        try_eventually(secs(30), || async {
            callers.iter().try_for_each(|(_, it)| has(it, wanted))
        })
        .await
    };
    let (registered, overridden) = ([(9001, 1.0), (9002, 1.0)], [(9002, 0.1)]);
    let providers = start_providers().await?;
    for (_, caller) in &callers {
        caller.subscribe(service).await?;
    }
    all_get(&registered).await?;
    let began = Instant::now();
    for command in ["quarantine 127.9.1.1", "weight 127.9.1.2 0.1"] {
        stage
            .west
            .operate(&format!("{command} --for {}s", DURATION.as_secs()))
            .await?;
    }
    let ended = Instant::now() + DURATION;
    all_get(&overridden).await?;
    drop(providers);
    all_get(&[]).await?;
    sleep(secs(6)).await;
    let _providers = start_providers().await?;
    all_get(&overridden).await?;
    judge.is_set_up.set(true);
    let limit = secs(10) + timeline.limits.bridge_delay;
    loop {
        for (name, caller) in &callers {
            if began.elapsed() < DURATION {
                judge.check(name, has(caller, &overridden));
            } else if timeline.is_due(ended, limit, RECOVERY, Instant::now()) {
                judge.check(name, has(caller, &registered));
            }
        }
        sleep(TICK).await;
    }
}
