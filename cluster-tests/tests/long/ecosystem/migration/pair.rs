//! A provider and its consumer. Each moves as in a rolling restart: the new process works before the old one stops.

use std::time::Instant;

use anyhow::{Context, Result, ensure};
use cluster_tests::wait::try_eventually;
use cluster_tests::{Cluster, Service};

use super::observer::Observer;
use super::side::Side;
use crate::ecosystem::app::{App, Site};
use crate::ecosystem::steps::JVM_STARTS;
use crate::ecosystem::{JVM_ENDS, dubbo_options, dubbo_provider, spring_with};

/// Both frameworks call their application `greeter`.
const SPRING_GROUP: &str = "SPRING";

#[derive(Clone, Copy, Debug)]
pub(super) enum Framework {
    Spring,
    Dubbo,
}

pub(super) struct Pair<'a> {
    framework: Framework,
    pub(super) services: Vec<Service>,
    references: &'static [&'static str],
    observer: &'a Observer,
    began: Instant,
    /// With their addresses. Only the last provider and the last consumer run.
    providers: Vec<(App, String)>,
    consumers: Vec<App>,
    site: Site,
}

impl<'a> Pair<'a> {
    /// Starts no application yet.
    pub(super) async fn new(
        framework: Framework,
        cluster: &Cluster,
        observer: &'a Observer,
        [user, password]: [&str; 2],
    ) -> Result<Self> {
        let greeter = Service::new("greeter");
        let (kind, prefix, services, references): (_, _, _, &[&str]) = match framework {
            Framework::Spring => (
                "spring",
                "spring.cloud.nacos",
                vec![greeter.group(SPRING_GROUP)],
                &["rest"],
            ),
            Framework::Dubbo => (
                "dubbo",
                "login",
                vec![
                    greeter,
                    Service::new("providers:ecosystem.dubbo.Greeter:1.0.0:ecosystem"),
                ],
                &["interface", "application", "either", "wildcard"],
            ),
        };
        let mut site = Site::beside(cluster, kind).await?;
        site.log_in(prefix, user, password);
        Ok(Pair {
            framework,
            services,
            references,
            observer,
            began: Instant::now(),
            providers: Vec::new(),
            consumers: Vec::new(),
            site,
        })
    }

    fn spring(&self, class: &str, ip: u8, application: &str) -> Result<App> {
        let options = [format!("-Dspring.cloud.nacos.discovery.group={SPRING_GROUP}")];
        spring_with(
            &self.site,
            &format!("{application}-{ip}"),
            class,
            ip,
            application,
            &options,
        )
    }

    pub(super) async fn move_provider(&mut self, to: &Side) -> Result<()> {
        self.site.use_servers(&to.servers);
        let number = u8::try_from(self.providers.len())? + 1;
        let (host, ip) = (format!("greeter-{number}"), 100 + number);
        let (app, address) = match self.framework {
            Framework::Spring => (
                self.spring("Provider", ip, "greeter")?,
                format!("{}:8080", self.site.ip(ip)),
            ),
            Framework::Dubbo => (
                dubbo_provider(&self.site, &host, "all", 0)?,
                format!("{host}:20880"),
            ),
        };
        self.providers.push((app, address.clone()));
        self.observer.await_lists(&address, &self.services, true).await?;
        self.observer.require(&address, &self.services);
        if let [.., (former, address), _] = &self.providers[..] {
            self.await_calls().await?;
            self.observer.release(address);
            former.terminate()?;
            former.wait_exit(JVM_ENDS).await;
            self.observer.await_lists(address, &self.services, false).await?;
        }
        self.passed(&format!("the provider is at {}", to.name))
    }

    pub(super) async fn move_consumer(&mut self, to: &Side) -> Result<()> {
        self.site.use_servers(&to.servers);
        let (site, number) = (&self.site, u8::try_from(self.consumers.len())?);
        self.consumers.push(match self.framework {
            Framework::Spring => self.spring("Consumer", 110 + number, "caller")?,
            Framework::Dubbo => site.start(
                &format!("consumer-{number}"),
                &dubbo_options(site)?,
                "ecosystem.dubbo.Consumer",
                &[site.servers().into()],
            )?,
        });
        self.await_calls().await?;
        if let [.., former, _] = &self.consumers[..] {
            former.check()?;
            former.kill();
        }
        self.passed(&format!("the consumer is at {}", to.name))
    }

    /// Waits until the newest provider answers each reference of the newest consumer.
    pub(super) async fn await_calls(&self) -> Result<()> {
        let (consumer, (_, provider)) = self
            .consumers
            .last()
            .zip(self.providers.last())
            .context("none runs")?;
        let from = Instant::now();
        try_eventually(JVM_STARTS, || async {
            consumer.check()?;
            let calls = consumer.record().since(from);
            for via in self.references {
                let (answers, n_failed) = (calls.answers(via), calls.n_failed());
                ensure!(
                    answers.contains_key(provider.as_str()),
                    "no call via {via} reaches {provider}: {answers:?}, and {n_failed} have failed"
                );
            }
            Ok(())
        })
        .await
    }

    /// Checks that no consumer has ever had a failed call.
    pub(super) fn passed(&self, step: &str) -> Result<()> {
        let (step, mut n_calls) = (format!("{:?}: {step}", self.framework), 0);
        for consumer in &self.consumers {
            let calls = consumer.record().since(self.began);
            calls.none_failed().context(step.clone())?;
            n_calls += calls.at_least(1, self.references)?;
        }
        println!(
            "ok  {step} ({:.0?}, {n_calls} calls, none failed)",
            self.began.elapsed()
        );
        Ok(())
    }
}
