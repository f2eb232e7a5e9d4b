//! All kinds of attacks at once, beside a fleet of honest clients.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::{
    BeatingInstance, Cluster, Http, Instance, List, Node, SdkClient, Service, Times, eventually,
};
use futures_util::future::{join_all, try_join_all};
use rustix::process::nice;
use tokio::runtime::Builder;
use tokio::time::{Instant as Clock, interval, sleep, timeout};

use crate::MIB;
use crate::callers::CALLERS;

/// Clients of one service.
const EACH: u16 = 10;

/// Longest time for one round of a hostile caller.
const ROUND: Duration = Duration::from_secs(10);
/// Pause of a hostile caller between two rounds.
const PAUSE: Duration = Duration::from_millis(100);

/// Size of a mixed attack.
struct Size {
    /// Clients with a connection. Each registers an instance and subscribes to its service.
    n_clients: u16,
    /// Clients that beat over HTTP.
    n_beating: u16,
    /// Time for which all attack.
    during: Duration,
    /// Budget of memory of each node.
    memory: u64,
}

/// Honest clients of some services.
struct Fleet {
    clients: Vec<SdkClient>,
    _beating: Vec<BeatingInstance>,
    /// Each service with the addresses that it always has.
    services: Vec<(Service, Vec<String>)>,
}

impl Fleet {
    async fn start(cluster: &Cluster, size: &Size) -> Result<Self> {
        let servers: Vec<SocketAddr> = cluster.nodes().iter().map(Node::grpc_address).collect();
        let https: Vec<Http> = cluster.nodes().iter().map(Node::http).collect();
        let services: Vec<Service> = (0..size.n_clients.div_ceil(EACH))
            .map(|_| Service::unique("honest"))
            .collect();
        let of = |n: u16| &services[usize::from(n / EACH) % services.len()];
        let mut clients = Vec::new();
        let all: Vec<u16> = (0..size.n_clients).collect();
        for some in all.chunks(100) {
            let some = some.iter().map(async |n| {
                let client = SdkClient::start(servers.clone(), usize::from(*n)).await;
                client.register(of(*n), &provided(*n, 0)).await?;
                client.subscribe(of(*n)).await?;
                anyhow::Ok(client)
            });
            clients.extend(try_join_all(some).await?);
        }
        let beating = (0..size.n_beating).map(|n| {
            let http = https[usize::from(n) % https.len()].clone();
            BeatingInstance::start(vec![http], of(n).clone(), beats(n), Duration::from_secs(5))
        });
        let beating = try_join_all(beating).await?;
        let mut listed: BTreeMap<&Service, Vec<String>> = BTreeMap::new();
        for n in 0..size.n_clients {
            listed.entry(of(n)).or_default().push(provided(n, 0).address());
        }
        for n in 0..size.n_beating {
            listed.entry(of(n)).or_default().push(beats(n).address());
        }
        let with_addresses = services
            .iter()
            .map(|s| (s.clone(), listed.remove(s).unwrap_or_default()));
        let listed: Vec<(Service, Vec<String>)> = with_addresses.collect();
        for (service, addresses) in &listed {
            cluster.eventually_listed(service, addresses).await;
        }
        Ok(Fleet {
            clients,
            _beating: beating,
            services: listed,
        })
    }

    /// Reads lists at all nodes until `end`. No list may be short. Returns the times of the queries.
    async fn read_until(&self, end: Clock, cluster: &Cluster) -> Result<Times> {
        let https: Vec<Http> = cluster.nodes().iter().map(Node::http).collect();
        let (mut took, mut pace) = (Times::default(), interval(Duration::from_millis(20)));
        for turn in 0..usize::MAX {
            pace.tick().await;
            if Clock::now() > end {
                break;
            }
            let (service, addresses) = &self.services[turn % self.services.len()];
            let asked = Clock::now();
            let list = https[turn % https.len()].list(service).await.context("a query")?;
            took.note(asked.elapsed());
            all_live(&list, addresses)?;
        }
        Ok(took)
    }

    /// Changes the metadata of one client after the other until `end`. A node whose memory is full may refuse a change.
    /// Returns the numbers of changes that were accepted and refused.
    async fn change_until(&self, end: Clock) -> Result<(u32, u32)> {
        let (mut accepted, mut refused) = (0, 0);
        for (n, client) in (0..).zip(&self.clients).cycle() {
            if Clock::now() > end {
                break;
            }
            let instance = provided(n, accepted);
            match client.register(self.service_of(n), &instance).await {
                Ok(()) => accepted += 1,
                Err(error) if format!("{error:#}").contains("\"errorCode\":300") => refused += 1,
                Err(error) => return Err(error.context("a change")),
            }
            sleep(PAUSE).await;
        }
        Ok((accepted, refused))
    }

    fn service_of(&self, n: u16) -> &Service {
        &self.services[usize::from(n / EACH)].0
    }

    /// Checks that no client has lost its connection, and that none has seen a short list.
    fn check(&self) -> Result<()> {
        let lost: Vec<String> = self
            .clients
            .iter()
            .filter(|client| client.sessions() != 1)
            .filter_map(SdkClient::last_end)
            .collect();
        ensure!(
            lost.is_empty(),
            "{} honest clients lost their connections: {:?}",
            lost.len(),
            &lost[..lost.len().min(5)]
        );
        let missing: Vec<_> = self.clients.iter().flat_map(SdkClient::lost).collect();
        ensure!(missing.is_empty(), "lists were pushed without {missing:?}");
        Ok(())
    }

    /// Waits until each subscriber has the last change of its service.
    async fn eventually_informed(&self) -> Result<()> {
        let last = self.services.iter().enumerate().map(async |(at, (service, _))| {
            let n = u16::try_from(at)? * EACH;
            let (client, last) = (&self.clients[usize::from(n)], provided(n, u32::MAX));
            // A node whose memory is full takes the change when it has forgotten the attack.
            eventually("a change is accepted", 3 * SOON, || {
                client.register(service, &last)
            })
            .await;
            for subscriber in self.clients.iter().skip(usize::from(n)).take(usize::from(EACH)) {
                eventually("a subscriber gets the last change", 3 * SOON, || async {
                    let list = subscriber.latest(service).context("no list")?;
                    let metadata = &list.at(&last.address())?.metadata;
                    ensure!(*metadata == last.metadata, "it has {metadata:?}");
                    Ok(())
                })
                .await;
            }
            anyhow::Ok(())
        });
        try_join_all(last).await.map(drop)
    }
}

/// The instance of a client with a connection, after some changes.
fn provided(n: u16, change: u32) -> Instance {
    Instance::at("10.31.0.1", n + 1).meta("change", &change.to_string())
}

/// The instance of a client that beats.
fn beats(n: u16) -> Instance {
    Instance::at("10.31.0.2", n + 1)
}

fn all_live(list: &List, addresses: &[String]) -> Result<()> {
    for address in addresses {
        ensure!(list.at(address)?.healthy, "{address} is unhealthy in {list:?}");
    }
    Ok(())
}

/// Runs all hostile callers until `end`, on a thread of low priority: real ones have machines of their own. Returns the
/// number of rounds of each.
fn attack_until(end: Clock, cluster: &Arc<Cluster>) -> JoinHandle<Result<Vec<(&'static str, usize)>>> {
    let cluster = Arc::clone(cluster);
    thread::spawn(move || {
        nice(10)?;
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let callers = CALLERS.iter().zip(0..).map(async |((name, round), first)| {
            let mut n_rounds = 0;
            while Clock::now() < end {
                let node = cluster.node((first + n_rounds) % cluster.nodes().len());
                // Refusals are welcome.
                let _ = timeout(ROUND, round(node)).await;
                n_rounds += 1;
                sleep(PAUSE).await;
            }
            (*name, n_rounds)
        });
        Ok(runtime.block_on(join_all(callers)))
    })
}

async fn honest_clients_notice_nothing(size: Size) -> Result<()> {
    let memory = format!("{}MiB", size.memory / MIB);
    let cluster = Cluster::builder(3)
        .on_host("127.0.0.1")
        .listening_on("0.0.0.0")
        .flag("--cluster-secret", "a long secret of the hostile tests")
        .flag("--memory-limit", &memory)
        .start()
        .await;
    let cluster = Arc::new(cluster);
    let fleet = Fleet::start(&cluster, &size).await?;
    let end = Clock::now() + size.during;
    let hostile = attack_until(end, &cluster);
    let lived = tokio::try_join!(fleet.read_until(end, &cluster), fleet.change_until(end));
    let Ok(hostile) = tokio::task::spawn_blocking(|| hostile.join()).await? else {
        bail!("a hostile caller panicked")
    };
    let peaks = cluster.nodes().iter().map(Node::peak_memory);
    let peaks = peaks.collect::<Result<Vec<u64>>>()?;
    println!("rounds of the hostile callers: {:?}", hostile?);
    println!(
        "memory: {:?} MiB",
        peaks.iter().map(|peak| peak / MIB).collect::<Vec<_>>()
    );
    let (took, (n_changes, n_refused)) = lived?;
    println!(
        "{} honest clients, {n_changes} changes and {n_refused} refused, {} queries, half within {:?}, all within {:?}",
        size.n_clients + size.n_beating,
        took.len(),
        took.quantile(0.5).unwrap_or_default(),
        took.longest().unwrap_or_default()
    );
    cluster.check()?;
    fleet.check()?;
    fleet.eventually_informed().await?;
    fleet.check()?;
    ensure!(
        peaks.iter().all(|peak| *peak < size.memory),
        "memory of {peaks:?} bytes"
    );
    let longest = took.longest().unwrap_or_default();
    ensure!(longest < Duration::from_secs(3), "a query took {longest:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_attacks_at_once_hurt_none_of_two_hundred_clients() -> Result<()> {
    honest_clients_notice_nothing(Size {
        n_clients: 180,
        n_beating: 20,
        during: Duration::from_secs(15),
        memory: 384 * MIB,
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh hostile"]
async fn all_attacks_at_once_hurt_none_of_two_thousand_clients() -> Result<()> {
    honest_clients_notice_nothing(Size {
        n_clients: 1_800,
        n_beating: 200,
        during: Duration::from_mins(5),
        memory: 512 * MIB,
    })
    .await
}
