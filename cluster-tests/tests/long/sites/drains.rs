//! Java callers at both sites, while each site in turn is drained and gets new pods.

use anyhow::Result;
use cluster_tests::cluster::SOON;
use cluster_tests::two_sites::{DataCentre, TwoSites};
use cluster_tests::{Client, Service};

use super::callers::Caller;
use super::providers::instance;
use super::stage::{NAMESPACE, step};

const N_SERVICES: usize = 15;
const N_PODS: u16 = 20;

fn services() -> impl Iterator<Item = Service> {
    (0..N_SERVICES).map(|number| Service::new(format!("service-{number}")).namespace(NAMESPACE))
}

fn addresses(first_port: u16) -> Vec<String> {
    (first_port..first_port + N_PODS)
        .map(|port| instance(port).address())
        .collect()
}

/// A provider of all services.
async fn start_pod(site: &DataCentre, port: u16) -> Result<Client> {
    let pod = site
        .client(usize::from(port) % site.cluster.nodes().len())
        .await?;
    for service in services() {
        pod.register(&service, &instance(port)).await?;
    }
    Ok(pod)
}

/// The pods and the callers of one site.
struct Applications<'a> {
    site: &'a DataCentre,
    pods: Vec<Client>,
    callers: Vec<Caller>,
}

impl<'a> Applications<'a> {
    async fn start(site: &'a DataCentre, first_port: u16) -> Result<Self> {
        let mut pods = Vec::new();
        for port in first_port..first_port + N_PODS {
            pods.push(start_pod(site, port).await?);
        }
        let mut callers = vec![
            Caller::start("java-1", &site.cluster)?,
            Caller::start("java-2", &site.cluster)?,
        ];
        for service in services() {
            site.lists(&service, &addresses(first_port)).await?;
            for caller in &mut callers {
                caller.follow(&service).await?;
            }
        }
        Ok(Applications { site, pods, callers })
    }

    /// Waits for the last of these generations of pods, and checks that no listener has held any other list.
    async fn have_held(&mut self, first_ports: &[u16]) -> Result<()> {
        let lists = Vec::from_iter(first_ports.iter().copied().map(addresses));
        for caller in &mut self.callers {
            for service in services() {
                caller.holds(&service, &lists[lists.len() - 1]).await?;
                assert_eq!(
                    caller.history(&service).await?,
                    lists,
                    "{} {}",
                    caller.sdk,
                    service.name
                );
            }
        }
        Ok(())
    }

    /// Waits until each node has polled these pods of the other site. A group without callers borrows them.
    async fn have_polled(&self, other: &str, first_port: u16) -> Result<()> {
        let rule = format!("fallbacks set -n prod -g POLLED --to prod/DEFAULT_GROUP@{other}");
        self.site.operate(&rule).await?;
        for service in services() {
            self.site
                .lists(&service.group("POLLED"), &addresses(first_port))
                .await?;
        }
        Ok(())
    }

    /// Drains the site, replaces its pods one by one, and undoes the drain.
    async fn maintain(&mut self, old: u16, remote: u16, new: u16) -> Result<()> {
        self.have_held(&[old]).await?;
        self.site.operate("sites drain -n prod --for 4h").await?;
        self.have_held(&[old, remote]).await?;
        for (pod, number) in self.pods.iter_mut().zip(0..) {
            for service in services() {
                pod.deregister(&service, &instance(old + number)).await?;
            }
            *pod = start_pod(self.site, new + number).await?;
        }
        self.site.cluster.equal(SOON).await;
        self.site.operate("sites drain -n prod --undo").await?;
        self.have_held(&[old, remote, new]).await
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn each_list_has_one_whole_site_while_both_are_drained_in_turn() -> Result<()> {
    let sites = step("both sites start", TwoSites::start(&[NAMESPACE], None)).await;
    let mut east = step(
        "east's applications start",
        Applications::start(&sites.east, 7000),
    )
    .await;
    let mut west = step(
        "west's applications start",
        Applications::start(&sites.west, 9000),
    )
    .await;
    step("the sites read each other", sites.link(&[NAMESPACE])).await;
    step("west is maintained", west.maintain(9000, 7000, 9100)).await;
    step("east has polled the new pods", east.have_polled("west", 9100)).await;
    step("east is maintained", east.maintain(7000, 9100, 7100)).await;
    west.have_held(&[9000, 7000, 9100]).await
}
