//! Many applications log in at once with few users of LDAP. The baseline is as many new clients that ask for a list at once,
//! because on a small machine their connections alone delay other requests.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use cluster_tests::identity_providers::{Slapd, user};
use cluster_tests::{Cluster, Http, Service, Times};
use futures_util::future::try_join_all;
use tokio::sync::oneshot;

use super::steps::start;

const N_USERS: usize = 10;

/// Adds the times of lists while `work` runs. They have a thread and a connection of their own, which is open before.
async fn lists_during(
    reader: Http,
    mut times: Times,
    work: impl Future<Output = Result<()>>,
) -> Result<Times> {
    let ((running, ended), (connected, is_connected)) = (oneshot::channel::<()>(), oneshot::channel());
    let probe = async move {
        let service = Service::new("orders");
        reader.list(&service).await?;
        _ = connected.send(());
        while !running.is_closed() {
            let began = Instant::now();
            reader.list(&service).await?;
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
    if is_connected.await.is_ok() {
        work.await?;
    }
    drop(ended);
    probe.await?
}

fn p99(when: &str, times: &Times) -> Duration {
    let [median, p99] = [0.5, 0.99].map(|share| times.quantile(share).unwrap_or_default());
    let longest = times.longest().unwrap_or_default();
    println!(
        "{} lists {when}: p50 {median:?}, p99 {p99:?}, longest {longest:?}",
        times.len()
    );
    p99
}

/// Each round has new nodes, which know no user and no password. Returns the p99 of lists beside lists, and beside logins.
async fn log_in_at_once(n_rounds: usize, n_nodes: usize, n_applications: usize) -> Result<[Duration; 2]> {
    let names: Vec<_> = (0..N_USERS).map(|n| format!("app{n}")).collect();
    let slapd = Slapd::start(&names.iter().map(|name| user(name, "")).collect::<String>()).await?;
    let (mut idle, mut beside_lists, mut beside_logins) = Default::default();
    for _ in 0..n_rounds {
        let (cluster, _) = start(Cluster::builder(n_nodes).with_ldap(&slapd.url("ldap"))).await?;
        let (token, service) = (
            &cluster.node(0).http().token_of("nacos").await?,
            &Service::new("orders"),
        );
        let reader = || Http::new(cluster.node(0).http_address()).with_token(token);
        // Each application closes its connection when it is done, so no burst leaves work for the next one.
        let applications = || -> Vec<_> {
            let nodes = (0..n_applications).map(|n| cluster.node(n % n_nodes));
            nodes.map(|node| Http::new(node.http_address())).collect()
        };
        let lists = || {
            let all = applications().into_iter();
            let all = try_join_all(all.map(|http| async move { http.with_token(token).list(service).await }));
            async { all.await.map(drop) }
        };
        let pause = async {
            tokio::time::sleep(Duration::from_millis(n_applications as u64 / 4)).await;
            Ok(())
        };
        lists().await?; // The first burst makes the nodes grow.
        idle = lists_during(reader(), idle, pause).await?;
        beside_lists = lists_during(reader(), beside_lists, lists()).await?;

        let logins = applications().into_iter().zip(names.iter().cycle());
        let logins = try_join_all(logins.map(|(http, name)| async move { http.token_of(name).await }));
        let (before, began) = (slapd.n_binds(), Instant::now());
        beside_logins = lists_during(reader(), beside_logins, async { logins.await.map(drop) }).await?;
        let (took, n_binds) = (began.elapsed(), slapd.n_binds() - before);
        println!("{n_applications} logins at {n_nodes} nodes in {took:?}: {n_binds} binds");
        ensure!(n_binds == 2 * N_USERS * n_nodes, "{n_binds} binds");
    }
    p99("at idle nodes", &idle);
    Ok([
        p99("beside as many lists", &beside_lists),
        p99("beside the logins", &beside_logins),
    ])
}

#[tokio::test]
async fn applications_of_one_user_share_one_check() -> Result<()> {
    log_in_at_once(1, 1, 100).await.map(drop)
}

#[tokio::test]
#[ignore = "run by scripts/test.sh soak"]
async fn two_thousand_applications_cause_a_few_dozen_binds_and_delay_lists_like_other_requests() -> Result<()>
{
    let [beside_lists, beside_logins] = log_in_at_once(5, 3, 2_000).await?;
    ensure!(beside_logins <= 2 * beside_lists + Duration::from_millis(10));
    Ok(())
}
