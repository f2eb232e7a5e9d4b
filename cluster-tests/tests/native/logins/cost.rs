//! Many applications log in at once with few users of LDAP.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use cluster_tests::identity_providers::{Slapd, user};
use cluster_tests::{Cluster, Http, Service, Times};
use futures_util::future::try_join_all;
use tokio::sync::oneshot;

use super::steps::start;

const N_USERS: usize = 10;

/// Times lists while `work` runs, on a thread of their own.
async fn lists_during(reader: Http, work: impl Future<Output = Result<()>>) -> Result<Times> {
    let (running, ended) = oneshot::channel::<()>();
    let probe = async move {
        let mut times = Times::default();
        while !running.is_closed() {
            let began = Instant::now();
            reader.list(&Service::new("orders")).await?;
            times.note(began.elapsed());
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        Ok(times)
    };
    let probe = tokio::task::spawn_blocking(|| {
        tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?
            .block_on(probe)
    });
    work.await?;
    drop(ended);
    probe.await?
}

async fn log_in_at_once(n_nodes: usize, n_applications: usize) -> Result<()> {
    let names: Vec<_> = (0..N_USERS).map(|n| format!("app{n}")).collect();
    let slapd = Slapd::start(&names.iter().map(|name| user(name, "")).collect::<String>()).await?;
    let (cluster, _) = start(Cluster::builder(n_nodes).with_ldap(&slapd.url("ldap"))).await?;
    let token = cluster.node(0).http().token_of("nacos").await?;
    let reader = || Http::new(cluster.node(0).http_address()).with_token(&token);
    let idle = lists_during(reader(), async {
        tokio::time::sleep(Duration::from_millis(n_applications as u64)).await;
        Ok(())
    })
    .await?;
    let clients: Vec<_> = (0..n_applications)
        .map(|n| Http::new(cluster.node(n % n_nodes).http_address()))
        .collect();
    let (before, began) = (slapd.n_binds(), Instant::now());
    let logins = clients
        .iter()
        .zip(names.iter().cycle())
        .map(|(http, name)| http.token_of(name));
    let busy = lists_during(reader(), async { try_join_all(logins).await.map(drop) }).await?;
    let n_binds = slapd.n_binds() - before;
    println!(
        "{n_applications} logins at {n_nodes} nodes in {:?}: {n_binds} binds",
        began.elapsed()
    );
    for (when, times) in [("before", idle), ("meanwhile", busy)] {
        let [median, p99] = [0.5, 0.99].map(|share| times.quantile(share).unwrap_or_default());
        println!("{} lists {when}: p50 {median:?}, p99 {p99:?}", times.len());
    }
    ensure!(n_binds == 2 * N_USERS * n_nodes, "{n_binds} binds");
    Ok(())
}

#[tokio::test]
async fn applications_of_one_user_share_one_check() -> Result<()> {
    log_in_at_once(1, 100).await
}

#[tokio::test]
#[ignore = "run by scripts/test.sh --soak"]
async fn two_thousand_applications_cause_a_few_dozen_binds() -> Result<()> {
    log_in_at_once(3, 2_000).await
}
