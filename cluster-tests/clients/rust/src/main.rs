//! Scenarios with the official Rust client (`nacos-sdk`). `clients/README.md` describes them, and the lines that this
//! program prints.
//!
//! - `rust-client SERVERS SCRATCH`: runs the scenarios. SERVERS are main addresses separated by commas. The folder is
//!   not used
//! - `rust-client SERVERS SCRATCH hold SERVICE...`: registers these services until standard input ends or the process
//!   is killed
//! - `rust-client SERVERS SCRATCH watch SERVICE...`: subscribes to these services. Prints `listed SERVICE COUNT` for
//!   each list that its listener gets, until standard input ends or the process is killed
//! - `rust-client --login SERVERS SCRATCH`: runs the commands on standard input

mod configurations;
mod driver;
mod login;
mod scenarios;
mod sdk;

use std::future::Future;
use std::pin::Pin;
use std::rc::Rc;

use anyhow::{Result, anyhow};
use tokio::task::{JoinSet, LocalSet};
use tokio::time::timeout;

use driver::PATIENCE;
use sdk::Nodes;

type Scenario = Pin<Box<dyn Future<Output = Result<()>>>>;

#[tokio::main]
async fn main() {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let result = match args.as_slice() {
        [servers, _scratch] => LocalSet::new().run_until(run(servers)).await,
        [flag, servers, _scratch] if flag == "--login" => login::obey(servers).await.map(|()| true),
        [servers, _scratch, hold, services @ ..] if hold == "hold" => {
            scenarios::hold(servers, services).await.map(|()| true)
        }
        [servers, _scratch, verb, services @ ..] if verb == "watch" => {
            let local = LocalSet::new();
            local
                .run_until(scenarios::watch(servers, services))
                .await
                .map(|()| true)
        }
        _ => Err(anyhow!(
            "usage: rust-client SERVERS SCRATCH [hold|watch SERVICE...]"
        )),
    };
    let is_good = result.unwrap_or_else(|error| {
        eprintln!("error: {error:#}");
        false
    });
    // Does not wait for tasks of the client.
    std::process::exit(i32::from(!is_good));
}

/// Runs all scenarios at once, and then those that kill a node. Returns true when all passed.
async fn run(servers: &str) -> Result<bool> {
    println!("without no_beat_expiry: the connection is the beat");
    println!("without udp_push: pushes come over the connection");
    let nodes = Rc::new(Nodes::connect(servers).await?);
    let mut running = JoinSet::new();
    let all = [scenarios::all(&nodes), configurations::all(&nodes)];
    for (name, scenario) in all.into_iter().flatten() {
        running.spawn_local(one(name, scenario));
    }
    let mut is_good = true;
    while let Some(passed) = running.join_next().await {
        is_good &= passed?;
    }
    let restart = configurations::config_restart(nodes.clone());
    is_good &= one("config_restart", Box::pin(restart)).await;
    is_good &= one("redo", Box::pin(scenarios::redo(nodes))).await;
    Ok(is_good)
}

/// Runs a scenario with a time limit. Returns true when it passed.
async fn one(name: &str, scenario: Scenario) -> bool {
    let result = timeout(PATIENCE, scenario).await;
    match result.unwrap_or_else(|_| Err(anyhow!("not done within {PATIENCE:?}"))) {
        Ok(()) => {
            println!("ok {name}");
            true
        }
        Err(error) => {
            println!("FAILED {name}: {}", format!("{error:#}").replace('\n', " "));
            false
        }
    }
}
