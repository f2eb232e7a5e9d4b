//! Puts three real nodes under load and breaks them, cuts the links between five, and checks the lists of every node all
//! the time. `scripts/chaos.sh` starts this program. `chaos/README.md` has the rules and the scenarios.
//!
//! - `chaos [--quick | --partitions | --gray | --flood] [--scenario NAME]... [--providers GRPC HTTP] [--namespaces NAME=A.B.C] [--without-gate]
//!   [--consumer NAME=PROGRAM...]... [--fleet NAME=PROGRAM...]... [--table FILE]`
//! - `chaos --figures`: runs no scenario and prints a table of measurements
//!
//! The last line has the number of passed scenarios and the faults. The exit status is 0 without faults, 1 with faults,
//! and 64 for wrong arguments.

mod checker;
mod consumers;
mod convergence;
mod departures;
mod equality;
mod expected_lists;
mod figures;
mod findings;
mod gray;
mod partitions;
mod providers;
mod report;
mod scenarios;

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use cluster_tests::Cluster;
use cluster_tests::network::Namespaces;

use checker::{Checker, exact_everywhere};
use consumers::Consumer;
use convergence::Convergence;
use expected_lists::{ExpectedLists, Protocol, ServiceId};
use findings::{Fault, Findings, N_NODES, Outcome};
use gray::{FLOODS, GRAY_FAILURES, GrayFailure};
use partitions::{PARTITIONS, Partition};
use providers::{Provider, Role, World, all_registered};
use scenarios::{SCENARIOS, Scenario, Stage};

/// One additional provider for this number of providers leaves in each scenario and comes back.
const LEAVERS: usize = 25;
/// Smallest number of providers of each protocol that stay when a third of all is lost. With fewer, less than 21 would fall
/// silent at a node, and such a number never delays their removal.
const LEAST_IN_LOSS: usize = 150;
/// Smallest number of services of the providers that leave.
const LEAVING_SERVICES: usize = 4;
/// Instances of a service whose providers stay.
const PER_SERVICE: usize = 25;
/// Subscriptions of an official client.
const SUBSCRIPTIONS: usize = 10;
/// Official clients of each kind.
const CONSUMERS: usize = 2;
/// Time in which all providers must register at the start.
const LOADED: Duration = Duration::from_mins(2);

/// The arguments of the program.
struct Options {
    is_quick: bool,
    has_gate: bool,
    takes_figures: bool,
    scenarios: Vec<Scenario>,
    partitions: Vec<Partition>,
    gray_failures: Vec<GrayFailure>,
    n_grpc: usize,
    n_http: usize,
    namespaces: Option<Namespaces>,
    consumers: Vec<String>,
    fleets: Vec<String>,
    table: Option<String>,
}

impl Options {
    fn read(mut args: impl Iterator<Item = String>) -> Result<Self> {
        let mut options = Options {
            is_quick: false,
            has_gate: true,
            takes_figures: false,
            scenarios: Vec::new(),
            partitions: Vec::new(),
            gray_failures: Vec::new(),
            n_grpc: 2_000,
            n_http: 500,
            namespaces: None,
            consumers: Vec::new(),
            fleets: Vec::new(),
            table: None,
        };
        let (mut size, mut only_partitions) = (None, false);
        let mut gray_groups: Vec<GrayFailure> = Vec::new();
        while let Some(arg) = args.next() {
            let mut value = || args.next().with_context(|| format!("{arg} needs a value"));
            match arg.as_str() {
                "--quick" => options.is_quick = true,
                "--partitions" => only_partitions = true,
                "--gray" => gray_groups.extend(GRAY_FAILURES),
                "--flood" => gray_groups.extend(FLOODS),
                "--without-gate" => options.has_gate = false,
                "--figures" => options.takes_figures = true,
                "--scenario" => {
                    let name = value()?;
                    let scenario = SCENARIOS.into_iter().find(|scenario| scenario.name() == name);
                    let partition = PARTITIONS.into_iter().find(|partition| partition.name() == name);
                    let gray = GRAY_FAILURES
                        .into_iter()
                        .chain(FLOODS)
                        .find(|gray| gray.name == name);
                    ensure!(
                        scenario.is_some() || gray.is_some() || partition.is_some(),
                        "no scenario is called {name}"
                    );
                    options.scenarios.extend(scenario);
                    options.partitions.extend(partition);
                    options.gray_failures.extend(gray);
                }
                "--providers" => size = Some((value()?.parse()?, value()?.parse()?)),
                "--namespaces" => options.namespaces = Some(Namespaces::read(&value()?, N_NODES)?),
                "--consumer" => options.consumers.push(value()?),
                "--fleet" => options.fleets.push(value()?),
                "--table" => options.table = Some(value()?),
                _ => bail!("unknown argument {arg}"),
            }
        }
        let by_default = if options.is_quick { (80, 20) } else { (2_000, 500) };
        (options.n_grpc, options.n_http) = size.unwrap_or(by_default);
        ensure!(
            options.n_grpc > 0 && options.n_http > 0,
            "there must be providers of both protocols"
        );
        if options.gray_failures.is_empty() {
            options.gray_failures = gray_groups;
        }
        let can_run = |scenario: &Scenario| options.namespaces.is_some() || !scenario.needs_namespaces();
        if options.scenarios.is_empty() && options.partitions.is_empty() && options.gray_failures.is_empty() {
            if !only_partitions {
                options.scenarios = SCENARIOS.into_iter().filter(can_run).collect();
            }
            if only_partitions || !options.is_quick {
                options.partitions = PARTITIONS.into();
            }
        }
        ensure!(
            options.scenarios.iter().all(can_run)
                && (options.namespaces.is_some() || options.gray_failures.is_empty()),
            "cutting the network needs --namespaces"
        );
        Ok(options)
    }
}

#[tokio::main(flavor = "multi_thread", worker_threads = 2)]
async fn main() -> ExitCode {
    let options = match Options::read(std::env::args().skip(1)) {
        Ok(options) => options,
        Err(error) => {
            eprintln!("error: {error:#}");
            return ExitCode::from(64);
        }
    };
    if options.takes_figures {
        return match figures::table().await {
            Ok(table) => {
                println!("{table}");
                ExitCode::SUCCESS
            }
            Err(error) => {
                eprintln!("error: {error:#}");
                ExitCode::FAILURE
            }
        };
    }
    match run(&options).await {
        Ok(outcomes) => {
            let table = report::table(&outcomes);
            println!("{table}");
            for outcome in &outcomes {
                for example in outcome.examples() {
                    println!("{}: {example}", outcome.name);
                }
            }
            let is_written = match &options.table {
                Some(path) => std::fs::write(path, table)
                    .inspect_err(|e| eprintln!("error: {path}: {e}"))
                    .is_ok(),
                None => true,
            };
            println!("{}", report::summary(&outcomes));
            ExitCode::from(u8::from(!is_written || !outcomes.iter().all(Outcome::is_good)))
        }
        Err(error) => {
            eprintln!("error: {error:#}");
            println!("chaos: 0 passed, 1 failed; the run could not continue");
            ExitCode::FAILURE
        }
    }
}

async fn run(options: &Options) -> Result<Vec<Outcome>> {
    let mut outcomes = Vec::new();
    for scenario in &options.scenarios {
        outcomes.extend(perform(options, *scenario).await?);
    }
    for partition in &options.partitions {
        outcomes.push(partitions::perform(*partition, &options.consumers).await);
    }
    if let Some(namespaces) = &options.namespaces {
        for failure in &options.gray_failures {
            outcomes.push(gray::perform(*failure, namespaces, &options.fleets).await);
        }
    }
    Ok(outcomes)
}

/// Runs one scenario on new nodes, so that each node has a third of the load when it begins. Returns the results. If
/// there were faults before the scenario, the results of the load come first.
async fn perform(options: &Options, scenario: Scenario) -> Result<Vec<Outcome>> {
    let mut builder = Cluster::builder(N_NODES.into());
    if let Some(namespaces) = &options.namespaces {
        builder = builder
            .in_namespaces(namespaces.all())
            .flag("--cluster-secret", "of the chaos run");
    }
    if !options.has_gate {
        // With this limit a node serves at once, without loading data. Its disk snapshot would hide that.
        builder = builder.flag("--gate-limit", "0s").flag("--ephemeral-copy", "0s");
    }
    let cluster = builder.start().await;

    let (mut expected, stable, leaving) = plan(options, scenario);
    let reconnecting = plan_reconnecting(&mut expected, options);
    let world = Arc::new(World::of(&cluster, expected, Findings::new("load")));
    eprintln!(
        "{}: {} providers",
        scenario.name(),
        stable.len() + leaving.len() + reconnecting.len()
    );
    let start = |planned: &[Planned], role: Role| -> Vec<Provider> {
        let numbered = planned.iter().enumerate();
        let started =
            numbered.map(|(i, p)| Provider::start(&world, p.row, p.protocol, i % usize::from(N_NODES), role));
        started.collect()
    };
    let _providers = start(&stable, Role::Stays);
    let leavers = match options.is_quick {
        true => start(&leaving, Role::LeavesQuickly),
        false => start(&leaving, Role::Leaves),
    };
    let reconnecting = start(&reconnecting, Role::Leaves);
    // Waits for the new providers, which count themselves as unregistered when they first run.
    tokio::time::sleep(Duration::from_millis(500)).await;
    all_registered(&world, LOADED).await?;
    // On a busy machine the first fault could otherwise come before the nodes have replicated the load.
    exact_everywhere(&world, LOADED).await;

    let mut consumers = Vec::new();
    let subscribed = world.expected.services().take(SUBSCRIPTIONS);
    let sizes = subscribed.map(|id| {
        (
            world.expected.name(id).name.clone(),
            world.expected.rows_of(id).len(),
        )
    });
    let services: BTreeMap<String, usize> = sizes.collect();
    for line in &options.consumers {
        for _ in 0..CONSUMERS {
            let judge = Arc::clone(&world);
            let told = move |short: Option<String>| {
                judge.findings.told();
                if let Some(short) = short.filter(|_| judge.expected.is_whole()) {
                    judge.findings.fault(Fault::ShortListTold, || short);
                }
            };
            consumers.push(Consumer::start(line, &world.names, services.clone(), told).await?);
        }
    }
    let _checker = Checker::start(&world);
    let stage = Stage {
        cluster: &cluster,
        world: Arc::clone(&world),
        namespaces: options.namespaces.clone(),
        leavers,
        reconnecting,
        convergence: Convergence::start(&world),
        is_quick: options.is_quick,
    };
    let loaded = world.findings.next(scenario.name());
    stage.run(scenario).await?;
    for consumer in &mut consumers {
        if let Err(error) = consumer.check() {
            world
                .findings
                .fault(Fault::ShortListTold, || format!("{error:#}"));
        }
    }
    let outcome = world.findings.next("");
    Ok(match loaded.is_good() {
        true => vec![outcome],
        false => vec![loaded, outcome],
    })
}

/// A provider that will be started.
struct Planned {
    row: expected_lists::RowId,
    protocol: Protocol,
}

/// The services and providers: first those that stay, then those that leave and come back.
fn plan(options: &Options, scenario: Scenario) -> (ExpectedLists, Vec<Planned>, Vec<Planned>) {
    let mut expected = ExpectedLists::new(N_NODES.into());
    let is_loss = scenario == Scenario::Loss;
    let least = if is_loss { LEAST_IN_LOSS } else { 0 };
    let (n_grpc, n_http) = (options.n_grpc.max(least), options.n_http.max(least));
    let n_stable = n_grpc + n_http;
    let n_services = n_stable.div_ceil(PER_SERVICE).max(SUBSCRIPTIONS);
    let mut spread = |stem: &str, n_services: usize, n_grpc: usize, n_http: usize| -> Vec<Planned> {
        let services: Vec<ServiceId> = (0..n_services)
            .map(|i| expected.add_service(format!("{stem}-{i}")))
            .collect();
        let protocols = [(Protocol::Grpc, n_grpc), (Protocol::Http, n_http)];
        let protocols = protocols
            .into_iter()
            .flat_map(|(protocol, n)| std::iter::repeat_n(protocol, n));
        let planned = protocols.enumerate().map(|(i, protocol)| Planned {
            row: expected.add_row(services[i % n_services], protocol),
            protocol,
        });
        planned.collect()
    };
    let stable = spread("stable", n_services, n_grpc, n_http);
    // One for two that stay is a third of all.
    let some = |n: usize| {
        if is_loss {
            n / 2
        } else {
            n.div_ceil(LEAVERS).max(4)
        }
    };
    let (n_grpc, n_http) = (some(n_grpc), some(n_http));
    let n_services = LEAVING_SERVICES.max((n_grpc + n_http) / PER_SERVICE);
    let leaving = spread("leaving", n_services, n_grpc, n_http);
    (expected, stable, leaving)
}

/// The providers that deregister over a new connection: at least one at each node.
fn plan_reconnecting(expected: &mut ExpectedLists, options: &Options) -> Vec<Planned> {
    let (service, protocol) = (expected.add_service("reconnecting".into()), Protocol::Grpc);
    let n_providers = (options.n_grpc / LEAVERS).max(N_NODES.into());
    let planned = (0..n_providers).map(|_| Planned {
        row: expected.add_row(service, protocol),
        protocol,
    });
    planned.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(args: &[&str]) -> Result<Options> {
        Options::read(args.iter().map(|arg| (*arg).to_owned()))
    }

    #[test]
    fn arguments_are_read_and_wrong_ones_refused() -> Result<()> {
        let options = read(&["--quick", "--scenario", "kill", "--providers", "30", "10"])?;
        assert_eq!((options.n_grpc, options.n_http), (30, 10));
        assert_eq!(options.scenarios, [Scenario::Kill]);
        assert_eq!(read(&["--quick"])?.n_grpc, 80);
        assert_eq!(read(&["--namespaces", "chaos=10.1.2"])?.scenarios, SCENARIOS);
        assert_eq!(read(&[])?.partitions, PARTITIONS);
        assert_eq!(read(&["--quick"])?.partitions, []);
        let only = read(&["--partitions"])?;
        assert!(only.scenarios.is_empty() && only.partitions == PARTITIONS);
        let one = read(&["--scenario", "zones"])?;
        assert!(one.scenarios.is_empty() && one.partitions == [Partition::Zones]);
        for wrong in [
            &["--scenario", "partition"][..],
            &["--scenario", "none"],
            &["--providers", "1"],
            &["--providers", "0", "1"],
            &["--gray"],
            &["--fast"],
        ] {
            assert!(read(wrong).is_err(), "{wrong:?}");
        }
        Ok(())
    }

    #[test]
    fn every_provider_is_in_one_service() -> Result<()> {
        let (expected, stable, leaving) = plan(&read(&[])?, Scenario::Quiet);
        let rows: usize = expected
            .services()
            .map(|service| expected.rows_of(service).len())
            .sum();
        assert_eq!((stable.len(), leaving.len(), rows), (2_500, 100, 2_600));
        let (_, stable, leaving) = plan(&read(&["--quick"])?, Scenario::Loss);
        assert_eq!((stable.len(), leaving.len()), (300, 150));
        Ok(())
    }
}
