//! Spring, Dubbo, official SDKs and dig at east use providers at west, whose clock is an hour ahead.
//!
//! The steps share one test, because a new cluster sends no current lists for 55 s. Only the clusters' link is cut: calls still cross.

use std::time::Instant;

use anyhow::{Context, Result};
use cluster_tests::two_sites::{DataCentre, TwoSites, USER};
use cluster_tests::users::password_of;
use cluster_tests::wall_clock::WallClock;
use cluster_tests::{Node, Service, unique};
use futures_util::future::try_join_all;

use crate::ecosystem::app::{App, Site};
use crate::ecosystem::fallbacks::{
    BY_APPLICATION, REFERENCES, SPRING_LOGIN, discovery, follows, listed, settles,
};
use crate::ecosystem::{dubbo_options, spring_with};
use crate::sites::stage::{NAMESPACE, Stage, step};

const UNCHECKED: &str = "-Ddubbo.consumer.check=false";
const PROVIDED_BY: &str = "-Ddubbo.consumer.provided-by=greeter";
/// The numbers of the providers' hosts.
const WEST_HOST: u8 = 1;
const EAST_HOST: u8 = 2;

/// A framework in one mode. All providers are named `greeter`, so each has its own namespace.
#[derive(Clone, Copy)]
struct Framework {
    namespace: &'static str,
    port: &'static str,
    dubbo: Option<DubboMode>,
    /// Those whose calls are judged.
    references: &'static [&'static str],
    caller_options: &'static [&'static str],
}

#[derive(Clone, Copy)]
struct DubboMode {
    register_mode: &'static str,
    metadata_type: &'static str,
}

const SPRING: Framework = Framework {
    namespace: "spring",
    port: "8080",
    dubbo: None,
    references: &["rest"],
    caller_options: &[],
};
const DUBBO_ALL: Framework = Framework {
    namespace: "dubbo-all",
    port: "20880",
    dubbo: Some(DubboMode {
        register_mode: "all",
        metadata_type: "local",
    }),
    references: REFERENCES,
    caller_options: &[],
};
const DUBBO_INSTANCE: Framework = Framework {
    namespace: "dubbo-instance",
    port: "20890",
    dubbo: Some(DubboMode {
        register_mode: "instance",
        metadata_type: "local",
    }),
    references: &["application"],
    // The caller also has references by interface, which find nothing in this mode.
    caller_options: &[UNCHECKED],
};
const DUBBO_REMOTE: Framework = Framework {
    namespace: "dubbo-remote-metadata",
    port: "20900",
    dubbo: Some(DubboMode {
        register_mode: "instance",
        metadata_type: "remote",
    }),
    ..DUBBO_INSTANCE
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh ecosystem"]
async fn callers_keep_their_providers_through_failovers_restarts_and_a_cut_link() -> Result<()> {
    let clock = WallClock::prepare()?;
    clock.set_ahead(3600)?;
    let namespaces = [
        NAMESPACE,
        SPRING.namespace,
        DUBBO_ALL.namespace,
        DUBBO_INSTANCE.namespace,
        DUBBO_REMOTE.namespace,
    ];
    let sites = step("both sites start", TwoSites::start(&namespaces, Some(&clock))).await;
    let spring = Deployment::at_west(&sites, SPRING).await?;
    let all = Deployment::at_west(&sites, DUBBO_ALL).await?;
    let instance = Deployment::at_west(&sites, DUBBO_INSTANCE).await?;
    let remote = Deployment::at_west(&sites, DUBBO_REMOTE).await?;
    step("they read each other", sites.link(&namespaces)).await;

    let cases = [
        all.new_caller_reaches(&[UNCHECKED], &["interface", "either", "wildcard"]),
        instance.new_caller_reaches(&[UNCHECKED], &[]),
        instance.new_caller_reaches(&[UNCHECKED, PROVIDED_BY], BY_APPLICATION),
        remote.new_caller_reaches(&[UNCHECKED, PROVIDED_BY], &[]),
    ];
    step("Dubbo without a local mapping", try_join_all(cases)).await;
    drop(remote);

    let mut stage = step("SDKs subscribe", Stage::start(&sites)).await;
    step("SDKs and dig return and fail over", stage.return_and_fail_over()).await;
    step("SDKs follow a switch during the hold", stage.switch_during_hold()).await;
    let deployments = [&spring, &all, &instance];
    let switching = try_join_all(deployments.map(Deployment::fail_over_and_return));
    let callers = step("applications stay local, fail over and return", switching).await;

    let from = Instant::now();
    let calls_go_on = || {
        let pairs = deployments.iter().zip(&callers);
        try_join_all(pairs.map(move |(deployment, caller)| deployment.has_called_west(caller, from)))
    };
    for site in [&sites.west, &sites.east] {
        step(
            &format!("rolling restart of {}", site.name),
            stage.rolling_restart(site),
        )
        .await;
        step("no call has failed in the rolling restart", calls_go_on()).await;
    }

    step(
        "east restarts while the link is cut",
        stage.cut_and_restart_east(),
    )
    .await;
    step("east publishes configurations", stage.publish()).await;
    step("no call has failed since the cut", calls_go_on()).await;
    drop(callers);
    let starting = try_join_all([&all, &instance].map(Deployment::start_with_stale_lists));
    step("Dubbo applications start while the link is cut", starting).await;
    step(
        "SDKs and dig fail over to stale lists",
        stage.return_and_fail_over(),
    )
    .await;
    step("the link heals", stage.heal()).await;
    Ok(())
}

/// The applications of one framework. A provider at west always runs.
struct Deployment<'a> {
    framework: Framework,
    east: &'a DataCentre,
    west_provider: Option<App>,
    place: Site,
    options: Vec<String>,
}

impl<'a> Deployment<'a> {
    async fn at_west(sites: &'a TwoSites, framework: Framework) -> Result<Self> {
        let kind = framework.dubbo.map_or("spring", |_| "dubbo");
        let mut place = Site::beside(&sites.west.cluster, kind).await?;
        let options = match framework.dubbo {
            Some(mode) => {
                place.log_in("login", USER, &password_of(USER));
                let mut options = dubbo_options(&place)?;
                options.push(format!("-Dregistry.namespace={}", framework.namespace));
                options.push(format!(
                    "-Ddubbo.application.metadata-type={}",
                    mode.metadata_type
                ));
                options
            }
            None => {
                place.log_in(SPRING_LOGIN, USER, &password_of(USER));
                discovery(&format!("namespace={}", framework.namespace))
            }
        };
        let mut deployment = Deployment {
            framework,
            east: &sites.east,
            west_provider: None,
            place,
            options,
        };
        deployment.west_provider = Some(deployment.provider(WEST_HOST)?);
        let servers: Vec<String> = sites.east.cluster.nodes().iter().map(Node::address).collect();
        deployment.place.use_servers(&servers.join(","));
        Ok(deployment)
    }

    fn address(&self, host: u8) -> String {
        match self.framework.dubbo {
            Some(_) => format!("greeter-{host}:{}", self.framework.port),
            None => format!("{}:{}", self.place.ip(100 + host), self.framework.port),
        }
    }

    fn provider(&self, host: u8) -> Result<App> {
        let name = unique(&format!("{}-provider-{host}", self.framework.namespace));
        let Some(mode) = self.framework.dubbo else {
            return spring_with(
                &self.place,
                &name,
                "Provider",
                100 + host,
                "greeter",
                &self.options,
            );
        };
        let host = format!("greeter-{host}");
        let args = [
            self.place.servers(),
            &host,
            self.framework.port,
            mode.register_mode,
            "0",
        ]
        .map(str::to_owned);
        self.place
            .start(&name, &self.options, "ecosystem.dubbo.Provider", &args)
    }

    /// Starts a caller without a cache, once east lists the provider on this host.
    async fn caller(&self, host: u8, more: &[&str]) -> Result<App> {
        let service = Service::new("greeter").namespace(self.framework.namespace);
        listed(&self.east.cluster, &service, &self.address(host)).await;
        let name = unique(&format!("{}-caller", self.framework.namespace));
        let mut options = self.options.clone();
        options.extend(more.iter().copied().map(str::to_owned));
        match self.framework.dubbo {
            Some(_) => self.place.start(
                &name,
                &options,
                "ecosystem.dubbo.Consumer",
                &[self.place.servers().to_owned()],
            ),
            None => spring_with(&self.place, &name, "Consumer", 100, "caller", &options),
        }
    }

    /// Panics while the applications of the calling step still exist, so that they print their logs.
    fn judge(&self, what: &str, outcome: Result<()>) {
        if let Err(error) = outcome {
            panic!("{}: {what}: {error:#}", self.framework.namespace);
        }
        println!("    {}: {what}", self.framework.namespace);
    }

    async fn calls(&self, caller: &App, host: u8) -> Result<()> {
        let references = self.framework.references;
        settles(caller, references, references, &self.address(host)).await
    }

    /// Checks that exactly the references `served` of a Dubbo caller reach west.
    async fn new_caller_reaches(&self, options: &[&str], served: &[&str]) -> Result<()> {
        let caller = self.caller(WEST_HOST, options).await?;
        let outcome = settles(&caller, REFERENCES, served, &self.address(WEST_HOST)).await;
        self.judge(
            &format!("with {options:?}, the references {served:?} reach west"),
            outcome,
        );
        Ok(())
    }

    /// Returns the caller, which ends up at west.
    async fn fail_over_and_return(&self) -> Result<App> {
        let references = self.framework.references;
        let local = self.address(EAST_HOST);
        let remote = self.address(WEST_HOST);
        let provider = self.provider(EAST_HOST)?;
        let caller = self.caller(EAST_HOST, self.framework.caller_options).await?;
        self.judge("stays local", self.calls(&caller, EAST_HOST).await);
        self.judge(
            "fails over",
            follows(&caller, references, provider, &local, &remote).await,
        );
        let from = Instant::now();
        let provider = self.provider(EAST_HOST)?;
        self.judge("returns", self.calls(&caller, EAST_HOST).await);
        let calls = caller.record().since(from).only(references);
        self.judge("has no empty list on its return", calls.all_had_a_provider());
        self.judge(
            "fails over again",
            follows(&caller, references, provider, &local, &remote).await,
        );
        Ok(caller)
    }

    async fn has_called_west(&self, caller: &App, from: Instant) -> Result<()> {
        self.west_provider.iter().try_for_each(App::check)?;
        self.calls(caller, WEST_HOST)
            .await
            .context(self.framework.namespace)?;
        let calls = caller.record().since(from).only(self.framework.references);
        calls.none_failed().context(self.framework.namespace)
    }

    /// A provider has run at east before, so the caller finds the mapping there.
    async fn start_with_stale_lists(&self) -> Result<()> {
        let caller = self.caller(WEST_HOST, self.framework.caller_options).await?;
        self.judge(
            "a new caller uses the stale list",
            self.calls(&caller, WEST_HOST).await,
        );
        let _provider = self.provider(EAST_HOST)?;
        self.judge(
            "a new provider gets the calls",
            self.calls(&caller, EAST_HOST).await,
        );
        Ok(())
    }
}
