//! Callers, whose lists must follow the ledger.

use std::collections::BTreeSet;
use std::time::Instant;

use anyhow::{Result, ensure};
use cluster_tests::{Instance, Node, Service};
use futures_util::future::{join_all, try_join_all};
use hickory_proto::op::{Message, Query, ResponseCode};
use hickory_proto::rr::{Name, RecordType};
use tokio::net::UdpSocket;
use tokio::time::{sleep, timeout};

use crate::combined::judge::Judge;
use crate::combined::ledger::{Reader, usable};
use crate::combined::stage::{CALLER, DNS_PORT, N_MEMBERS, Stage};
use crate::combined::timeline::{TICK, secs};

/// One subscriber, which begins at this node of its site.
pub(super) async fn watch(
    stage: &Stage,
    judge: &Judge<'_>,
    reader: Reader,
    first: usize,
    services: &[Service],
) -> Result<()> {
    let is_local = reader == Reader::Local;
    let site = if is_local { &stage.west } else { &stage.east };
    let client = site.sdk_client(first, CALLER).await;
    for service in services {
        client.subscribe(service).await?;
    }
    judge.is_set_up.set(true);
    loop {
        for service in services {
            let hosts = usable(client.latest(service));
            judge.check_unless(
                is_local && stage.timeline.are_lists_lost(),
                &format!("{} from {}", service.name, site.cluster.node(first).address()),
                stage
                    .ledger
                    .check(&stage.timeline, reader, service, &hosts, Instant::now()),
            );
        }
        sleep(TICK).await;
    }
}

pub(super) async fn subscribers(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    let each = (0..N_MEMBERS).map(|first| watch(stage, judge, Reader::Local, first, &stage.services));
    try_join_all(each).await.map(drop)
}

/// East has an instance of the first service, which west tops up, and none of the others.
pub(super) async fn remote(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    let (shared, borrowed) = stage.services.split_at(1);
    let own = stage.east.sdk_client(0, CALLER).await;
    own.register(&shared[0], &Instance::at("127.3.0.1", 8080)).await?;
    let rule = format!(
        "fallbacks set {} --to public@west --min-instances 99",
        shared[0].name
    );
    stage.east.operate(&rule).await?;
    tokio::try_join!(
        watch(stage, judge, Reader::ToppedUp, 0, shared),
        watch(stage, judge, Reader::Remote, 0, borrowed),
    )
    .map(drop)
}

/// Asks each node. A resolver keeps its last answer while none comes, so one node must answer, and each answer must be right.
pub(super) async fn dns(stage: &Stage, judge: &Judge<'_>) -> Result<()> {
    let timeline = &stage.timeline;
    let mut answered = Instant::now();
    judge.is_set_up.set(true);
    for service in stage.services.iter().cycle() {
        let asked = Instant::now();
        let nodes = stage.west.cluster.nodes().iter();
        let answers = join_all(nodes.map(|node| resolve(node, service))).await;
        for (node, hosts) in answers.into_iter().enumerate() {
            let Ok(hosts) = hosts else { continue };
            answered = asked;
            let is_old =
                node == stage.victim && timeline.limits.has_old_lists && timeline.is_failed_node_behind();
            judge.check_unless(
                is_old || timeline.are_lists_lost(),
                &format!("{} at node {node}", service.name),
                stage
                    .ledger
                    .check(timeline, Reader::Local, service, &hosts, asked),
            );
        }
        ensure!(
            !timeline.is_due(answered, secs(0), secs(0), asked),
            "no node answers"
        );
        sleep(3 * TICK).await;
    }
    Ok(())
}

async fn resolve(node: &Node, service: &Service) -> Result<BTreeSet<String>> {
    let mut query = Message::query();
    query.add_query(Query::query(
        Name::from_ascii(format!("{}.nacos.", service.name))?,
        RecordType::A,
    ));
    let socket = UdpSocket::bind("0.0.0.0:0").await?;
    socket.connect((node.http_address().ip(), DNS_PORT)).await?;
    socket.send(&query.to_vec()?).await?;
    let mut bytes = vec![0; 512];
    let length = timeout(secs(1), socket.recv(&mut bytes)).await??;
    let response = Message::from_vec(&bytes[..length])?;
    let code = response.metadata.response_code;
    ensure!(
        matches!(code, ResponseCode::NoError | ResponseCode::NXDomain),
        "{code}"
    );
    Ok(response
        .answers
        .iter()
        .map(|record| record.data.to_string())
        .collect())
}
