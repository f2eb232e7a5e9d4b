//! Compares `rollcall-client` with `nacos-sdk` at one running node: `client-bench 127.0.0.1:8848`.
//!
//! This process provides the services and changes them. Each library watches them in a child process, in turn, through a
//! relay that notes when each push passes. So does a bare subscriber, whose times are the floor for any library.

mod allocations;
mod bare;
mod consumer;
mod relay;

use std::net::SocketAddr;
use std::process::Stdio;
use std::time::{Duration, SystemTime};

use anyhow::{Context, Result, ensure};
use futures_util::future::try_join_all;
use rollcall_client::{Client, Instance, Registration};
use tokio::io::{AsyncBufReadExt, BufReader, Lines};
use tokio::process::{ChildStdout, Command};
use tokio::time::{sleep, timeout};

use crate::relay::Relay;

const N_SERVICES: usize = 1000;
const N_INSTANCES: u16 = 10;
const N_CHANGES: usize = 300;
/// A longer time for a reconnect is shown as `inf`.
const MAX_RECONNECT: Duration = Duration::from_secs(20);
const N_ROUNDS: usize = 5;
const BARE: &str = "bare";
const LIBRARIES: [&str; 3] = ["rollcall-client", "nacos-sdk", BARE];
/// Key of the metadata entry that each change sets to a new number.
const CHANGE: &str = "change";
const ROWS: [&str; 8] = [
    "memory of the client, KiB",
    "from the change to the application, p50 us",
    "from the push to the application, p50 us",
    "from the push to the application, p99 us",
    "all services change, until the last has arrived, ms",
    "from a change at the loss of the connection to the application, ms",
    "choice of an instance, ns",
    "allocations of a choice",
];

fn service(n: usize) -> String {
    format!("bench-{n}")
}

/// Microseconds on a clock that all processes share.
fn now() -> f64 {
    SystemTime::UNIX_EPOCH
        .elapsed()
        .map_or(0.0, |time| time.as_micros() as f64)
}

fn instances(change: u64) -> impl Iterator<Item = Instance> {
    (1..=N_INSTANCES).map(move |n| {
        let instance = Instance::new(format!("10.0.0.{n}"), 8080)
            .with_metadata("version", "1.4.2")
            .with_metadata("zone", "east");
        if n == 1 {
            instance.with_metadata(CHANGE, &change.to_string())
        } else {
            instance
        }
    })
}

fn quantile(mut values: Vec<f64>, share: f64) -> f64 {
    values.sort_by(f64::total_cmp);
    values[((values.len() - 1) as f64 * share).round() as usize]
}

/// The numbers of the consumer's next line.
async fn read(lines: &mut Lines<BufReader<ChildStdout>>) -> Result<Vec<f64>> {
    let line = timeout(Duration::from_secs(120), lines.next_line())
        .await??
        .context("the consumer has ended")?;
    line.split(' ')
        .map(|number| number.parse().context(line.clone()))
        .collect()
}

/// One figure for each of [`ROWS`].
async fn measure(
    library: &str,
    relay: &Relay,
    guards: &mut [Registration],
    change: &mut u64,
) -> Result<[f64; 8]> {
    let mut command = Command::new(std::env::current_exe()?);
    command.args([&relay.main_address().to_string(), library, &change.to_string()]);
    let mut child = command.stdout(Stdio::piped()).kill_on_drop(true).spawn()?;
    let mut lines = BufReader::new(child.stdout.take().context("no output")?).lines();
    let [memory, choice, allocations] = read(&mut lines).await?[..] else {
        anyhow::bail!("a bad first line")
    };

    let (mut from_change, mut from_push) = (Vec::new(), Vec::new());
    for guard in guards.iter_mut().take(N_CHANGES) {
        sleep(Duration::from_millis(10)).await;
        *change += 1;
        relay.expect(format!("\"{CHANGE}\":\"{change}\""));
        let changed_at = now();
        guard.update(instances(*change)).await?;
        let seen = read(&mut lines).await?;
        ensure!(
            seen[0] == *change as f64,
            "change {} instead of {change}",
            seen[0]
        );
        from_change.push(seen[1] - changed_at);
        from_push.extend(relay.passed_at().map(|pushed_at| seen[1] - pushed_at));
    }

    sleep(Duration::from_secs(1)).await;
    *change += 1;
    let (changed_at, mut last) = (now(), 0.0_f64);
    try_join_all(guards.iter_mut().map(|guard| guard.update(instances(*change)))).await?;
    for _ in 0..N_SERVICES {
        last = last.max(read(&mut lines).await?[1]);
    }

    sleep(Duration::from_secs(1)).await;
    *change += 1;
    relay.cut();
    let cut_at = now();
    guards[N_SERVICES / 2].update(instances(*change)).await?;
    let after_cut = match timeout(MAX_RECONNECT, read(&mut lines)).await {
        // It ends with its connection.
        _ if library == BARE => f64::NAN,
        Ok(seen) => (seen?[1] - cut_at) / 1000.0,
        Err(_) => f64::INFINITY,
    };
    let push = |share| quantile(from_push.clone(), share);
    Ok([
        memory,
        quantile(from_change, 0.5),
        push(0.5),
        push(0.99),
        (last - changed_at) / 1000.0,
        after_cut,
        choice,
        allocations,
    ])
}

/// Prints the median of the rounds for each library and row.
fn print_table(rounds: &[Vec<[f64; 8]>; 3]) {
    let print = |name: &str, figures @ [ours, theirs, _]: [f64; 3]| {
        let cells = figures.map(|figure| {
            if figure.is_nan() {
                String::new()
            } else {
                format!("{figure:.0}")
            }
        });
        println!(
            "| {name} | {} | {} | {:.3} | {} |",
            cells[0],
            cells[1],
            ours / theirs,
            cells[2]
        );
    };
    let [ours, theirs, _] = LIBRARIES;
    println!("| median of {N_ROUNDS} rounds | `{ours}` | `{theirs}` | ratio | bare subscriber |");
    println!("| --- | --- | --- | --- | --- |");
    for (row, name) in ROWS.iter().enumerate() {
        let figures = rounds
            .each_ref()
            .map(|rounds| quantile(rounds.iter().map(|round| round[row]).collect(), 0.5));
        print(name, figures);
        if name.ends_with("p50 us") {
            let [ours, theirs, floor] = figures;
            print(
                "the same above the bare subscriber, us",
                [ours - floor, theirs - floor, f64::NAN],
            );
        }
    }
}

#[tokio::main]
async fn main() -> Result<()> {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    let server: SocketAddr = match arguments.as_slice() {
        [server] => server.parse()?,
        [server, library, change] if library == BARE => {
            return bare::run(server.parse()?, change.parse()?).await;
        }
        [server, library, change] => return consumer::run(server, library, change.parse()?).await,
        _ => anyhow::bail!("usage: client-bench IP:PORT"),
    };
    let provider = Client::builder(server)
        .call_timeout(Duration::from_secs(120))
        .build()?;
    let mut guards =
        try_join_all((0..N_SERVICES).map(|n| provider.register_all(service(n), instances(0)))).await?;
    let relay = Relay::start(SocketAddr::new(server.ip(), server.port() + 1000)).await?;
    let (mut change, mut rounds) = (0, LIBRARIES.map(|_| Vec::new()));
    for _ in 0..N_ROUNDS {
        for (library, rounds) in LIBRARIES.iter().zip(&mut rounds) {
            rounds.push(measure(library, &relay, &mut guards, &mut change).await?);
        }
    }
    print_table(&rounds);
    Ok(provider.shutdown().await?)
}
