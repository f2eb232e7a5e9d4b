//! Providers at both sites, callers at east, and the steps that tests take with them.

use std::time::{Duration, Instant, UNIX_EPOCH};

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::two_sites::{DataCentre, TwoSites};
use cluster_tests::wait::{subscriptions_settled, try_eventually};
use cluster_tests::{LinkState, Node, SdkClient, Service, Watch, speed};
use futures_util::future::LocalBoxFuture;

use super::callers::{Caller, dig_gets};
use super::providers::{Providers, instance};

pub(crate) const NAMESPACE: &str = "prod";
const EXIT_TIMEOUT: Duration = Duration::from_mins(1);
const HEALING_TIMEOUT: Duration = Duration::from_secs(10);

/// Runs a named step. A failure panics, so that nodes and applications print their logs.
pub(crate) fn step<'a, T: 'a>(
    name: &'a str,
    work: impl Future<Output = Result<T>> + 'a,
) -> LocalBoxFuture<'a, T> {
    let work = Box::pin(work);
    Box::pin(async move {
        println!("... {name}");
        let began = Instant::now();
        let outcome = work.await.unwrap_or_else(|error| panic!("{name}: {error:#}"));
        println!("ok  {name} ({:.1?})", began.elapsed());
        outcome
    })
}

fn service(name: &str) -> Service {
    Service::new(name).namespace(NAMESPACE)
}

pub(crate) struct Stage<'a> {
    sites: &'a TwoSites,
    callers: Vec<Caller>,
    /// At west. Steps add and remove a provider at east.
    orders: Providers,
    pub(super) only_east: Providers,
    pub(super) only_west: Providers,
    /// Of a service whose rule lists both sites, so that a stale source shortens its list.
    shared_east: Providers,
    shared_west: Providers,
}

impl<'a> Stage<'a> {
    /// The sites must be linked.
    pub(crate) async fn start(sites: &'a TwoSites) -> Result<Self> {
        let TwoSites { east, west, .. } = sites;
        let mut stage = Stage {
            sites,
            callers: Caller::start_all(&east.cluster)?,
            orders: Providers::start(west, service("orders"), 9000).await?,
            only_east: Providers::start(east, service("only-east"), 7100).await?,
            only_west: Providers::start(west, service("only-west"), 9100).await?,
            shared_east: Providers::start(east, service("shared"), 7200).await?,
            shared_west: Providers::start(west, service("shared"), 9200).await?,
        };
        for [reader, sender] in [[east, west], [west, east]] {
            let source = format!("{NAMESPACE}@{}", sender.name);
            reader
                .operate(&format!(
                    "fallbacks set shared -n {NAMESPACE} --to {source} --min-instances 10"
                ))
                .await?;
        }
        stage.nodes_list_everything().await?;
        for caller in &mut stage.callers {
            caller.follow(&stage.orders.service).await?;
        }
        stage.callers_are_at_west().await?;
        Ok(stage)
    }

    fn shared_addresses(&self) -> Vec<String> {
        [&self.shared_east.addresses[..], &self.shared_west.addresses[..]].concat()
    }

    pub(super) async fn nodes_list_everything(&self) -> Result<()> {
        for site in [&self.sites.east, &self.sites.west] {
            for providers in [&self.orders, &self.only_east, &self.only_west] {
                site.lists(&providers.service, &providers.addresses).await?;
            }
            site.lists(&self.shared_east.service, &self.shared_addresses())
                .await?;
        }
        Ok(())
    }

    async fn callers_hold(&mut self, addresses: &[String]) -> Result<()> {
        for node in self.sites.east.cluster.running() {
            dig_gets(node, &self.orders.service, addresses).await?;
        }
        for caller in &mut self.callers {
            caller.holds(&self.orders.service, addresses).await?;
        }
        Ok(())
    }

    async fn callers_are_at_west(&mut self) -> Result<()> {
        let addresses = self.orders.addresses.clone();
        self.callers_hold(&addresses)
            .await
            .context("without a local provider")
    }

    /// A local provider comes and goes, and all callers follow.
    pub(crate) async fn return_and_fail_over(&mut self) -> Result<()> {
        let provider = self.sites.east.client(0).await?;
        let local = instance(7000);
        provider.register(&self.orders.service, &local).await?;
        self.callers_hold(&[local.address()])
            .await
            .context("with a local provider")?;
        provider.deregister(&self.orders.service, &local).await?;
        self.callers_are_at_west().await?;
        let stamp = provider.query(&self.orders.service).await?.last_ref_time();
        let ahead = Duration::from_millis(stamp).saturating_sub(UNIX_EPOCH.elapsed()?);
        ensure!(
            ahead.as_secs() < 60,
            "lastRefTime is {ahead:?} ahead of east's clock"
        );
        Ok(())
    }

    /// Switches in each direction right after a subscription, while the node holds changes back.
    pub(crate) async fn switch_during_hold(&mut self) -> Result<()> {
        let TwoSites { east, west, .. } = self.sites;
        let local = instance(7300);
        let leaving = Providers::start(west, service("leaving"), 9300).await?;
        let returning = Providers::start(west, service("returning"), 9400).await?;
        east.lists(&leaving.service, &leaving.addresses).await?;
        for caller in &mut self.callers {
            let provider = east.client(0).await?;
            provider.register(&leaving.service, &local).await?;
            east.lists(&leaving.service, &[local.address()]).await?;
            east.lists(&returning.service, &returning.addresses).await?;
            caller.follow(&leaving.service).await?;
            provider.deregister(&leaving.service, &local).await?;
            caller.follow(&returning.service).await?;
            provider.register(&returning.service, &local).await?;
            subscriptions_settled().await;
            caller.holds(&leaving.service, &leaving.addresses).await?;
            caller.holds(&returning.service, &[local.address()]).await?;
            provider.deregister(&returning.service, &local).await?;
        }
        Ok(())
    }

    /// Restarts each node of a site in turn. No list of either site may lack an instance.
    pub(crate) async fn rolling_restart(&mut self, site: &DataCentre) -> Result<()> {
        let TwoSites { east, west, .. } = self.sites;
        let mut observers = Vec::new();
        for (reader, remote) in [(east, &self.only_west), (west, &self.only_east)] {
            let live = vec![
                (remote.service.clone(), remote.addresses.clone()),
                (self.shared_east.service.clone(), self.shared_addresses()),
            ];
            observers.push(Observer::start(reader, live).await?);
        }
        let nodes = site.cluster.nodes();
        for (number, node) in nodes.iter().enumerate() {
            node.terminate();
            node.wait_exit(EXIT_TIMEOUT).await;
            self.go_follows((number + 1) % nodes.len())
                .await
                .with_context(|| format!("while node {number} is down"))?;
            node.start();
            site.cluster.ready().await;
            site.cluster.all_vote().await;
        }
        // Changes that cross show that both sites have read each other since the last restart.
        for [reader, sender] in [[east, west], [west, east]] {
            let marker =
                Providers::start(sender, Service::unique("marker").namespace(NAMESPACE), 9500).await?;
            reader.lists(&marker.service, &marker.addresses).await?;
        }
        observers.iter().try_for_each(Observer::missed_nothing)?;
        self.callers_are_at_west().await
    }

    /// Go drops a list whose `lastRefTime` is not above that of the last one, also if that came from another node.
    async fn go_follows(&mut self, running_node: usize) -> Result<()> {
        let go = self
            .callers
            .iter_mut()
            .find(|caller| caller.sdk == "go")
            .context("no Go client")?;
        let provider = self.sites.east.client(running_node).await?;
        let local = instance(7001);
        provider.register(&self.orders.service, &local).await?;
        go.holds(&self.orders.service, &[local.address()]).await?;
        provider.deregister(&self.orders.service, &local).await?;
        go.holds(&self.orders.service, &self.orders.addresses).await
    }

    /// Cuts the link silently, and then restarts all nodes of east at once.
    pub(crate) async fn cut_and_restart_east(&mut self) -> Result<()> {
        let TwoSites { east, west, .. } = self.sites;
        let live = vec![(self.only_west.service.clone(), self.only_west.addresses.clone())];
        let observer = Observer::start(east, live).await?;
        self.sites.set_link(LinkState::Paused);
        for (site, own) in [(east, &self.shared_east), (west, &self.shared_west)] {
            site.reaches_state("stale").await?;
            site.lists(&own.service, &own.addresses).await?;
        }
        east.cluster.nodes().iter().for_each(Node::terminate);
        for node in east.cluster.nodes() {
            node.wait_exit(EXIT_TIMEOUT).await;
        }
        east.cluster.nodes().iter().for_each(Node::start);
        east.cluster.ready().await;
        east.cluster.all_vote().await;
        east.reaches_state("stale").await?;
        east.lists(&self.only_west.service, &self.only_west.addresses)
            .await?;
        // New clients have no cache to fall back on.
        for caller in &mut self.callers {
            caller.follow(&self.only_west.service).await?;
            caller
                .holds(&self.only_west.service, &self.only_west.addresses)
                .await?;
        }
        observer.missed_nothing()
    }

    /// Publishes at each node of east, and reads at the first.
    pub(crate) async fn publish(&self) -> Result<()> {
        let east = &self.sites.east;
        let reader = east.cluster.node(0).http().with_token(&east.token);
        for node in east.cluster.nodes() {
            let http = node.http().with_token(&east.token);
            let content = node.address();
            http.send(http.publication("SHOP", "node", &content))
                .await?
                .with_status(200)?;
            try_eventually(SOON, || async {
                let reply = reader
                    .call("GET /nacos/v1/cs/configs?group=SHOP&dataId=node")
                    .await?;
                ensure!(reply.text == content, "{reply:?}, want {content}");
                Ok(())
            })
            .await?;
        }
        Ok(())
    }

    /// Replaces providers at both sites while the link is cut, and then opens it.
    pub(crate) async fn heal(&mut self) -> Result<()> {
        let TwoSites { east, west, .. } = self.sites;
        let stale = self.orders.addresses.clone();
        self.orders = Providers::start(west, service("orders"), 9010).await?;
        self.only_east = Providers::start(east, service("only-east"), 7110).await?;
        west.lists(&self.orders.service, &self.orders.addresses).await?;
        east.lists(&self.only_east.service, &self.only_east.addresses)
            .await?;
        self.callers_hold(&stale).await.context("before healing")?;
        // All nodes of east have restarted, and their grace period is no part of the healing.
        east.vouches().await?;
        self.sites.set_link(LinkState::Open);
        let healed = Instant::now();
        self.nodes_list_everything().await?;
        let at_nodes = healed.elapsed();
        // Java 1.4 may add its polling interval of 10 s.
        self.callers_are_at_west().await?;
        println!(
            "    nodes are right after {at_nodes:.1?}, listeners after {:.1?}",
            healed.elapsed()
        );
        speed::ensure_within("correcting all lists", at_nodes, HEALING_TIMEOUT)
    }
}

/// Queries and subscribes at each node of a site.
struct Observer {
    site: &'static str,
    watch: Watch,
    subscribers: Vec<SdkClient>,
}

impl Observer {
    async fn start(site: &DataCentre, live: Vec<(Service, Vec<String>)>) -> Result<Self> {
        let nodes = site.cluster.nodes();
        let mut subscribers = Vec::new();
        for node in 0..nodes.len() {
            let subscriber = site.sdk_client(node).await;
            for (service, _) in &live {
                Box::pin(subscriber.subscribe(service)).await?;
            }
            subscribers.push(subscriber);
        }
        let clients = nodes.iter().map(|node| node.http().with_token(&site.token));
        Ok(Observer {
            site: site.name,
            watch: Watch::start(clients.collect(), live),
            subscribers,
        })
    }

    fn missed_nothing(&self) -> Result<()> {
        let seen = self.watch.seen();
        ensure!(
            seen.answers > 0,
            "{} gave no list: {:?}",
            self.site,
            seen.failures.first()
        );
        ensure!(
            seen.gaps.is_empty(),
            "{} short lists at {}, from {:?} to {:?}",
            seen.gaps.len(),
            self.site,
            seen.gaps.first(),
            seen.gaps.last()
        );
        for lost in self.subscribers.iter().map(SdkClient::lost) {
            ensure!(lost.is_empty(), "a subscriber at {} lost {lost:?}", self.site);
        }
        Ok(())
    }
}
