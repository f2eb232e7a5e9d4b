//! `status`, `members` and `store` name the node that is at fault.

use anyhow::{Result, ensure};
use cluster_tests::speed::SOON;
use cluster_tests::tls_cluster::TlsCluster;
use cluster_tests::wall_clock::WallClock;
use cluster_tests::{Cluster, eventually};

use super::shell::Shell;

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_wrong_clock_is_named_from_both_sides() -> Result<()> {
    let clock = WallClock::prepare()?;
    let cluster = Cluster::builder(3).clock(2, &clock).start().await;
    let shell = Shell::new()?.with("ROLLCALL_NODE", &cluster.node(0).address());
    shell
        .shows("rollcall status --exit-code", &["no problems"])
        .await?;
    clock.set_ahead(90)?;
    let wanted = format!("the clock of {} is 90 s ahead", cluster.node(2).address());
    for asked in [0, 2] {
        for (command, code) in [("status --exit-code", 1), ("members", 0), ("store", 0)] {
            let line = format!("rollcall {command} --node {}", cluster.node(asked).address());
            eventually(&line, 3 * SOON, || async {
                let printed = shell.run(&line).await?;
                let text = format!("{}{}", printed.output, printed.error);
                ensure!(printed.code == code && text.contains(&wanted), "{text}");
                ensure!(
                    !text.contains("older release") && !text.contains("the sender"),
                    "{text}"
                );
                ensure!(
                    code == 0 || !printed.output.contains(&cluster.node(1).address()),
                    "{text}"
                );
                Ok(())
            })
            .await;
        }
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn an_expired_certificate_is_a_problem_until_it_is_replaced() -> Result<()> {
    let tls = TlsCluster::start(1, &[]).await?;
    let node = tls.node(0);
    let expired = format!(
        "problem: the certificate of {} for clients has expired",
        node.address()
    );
    for (year, code, of_status, of_store) in [
        (2001, 1, &*expired, &*expired),
        (2101, 0, "no problems", "all is well"),
    ] {
        tls.authority
            .issue_until("node", &[node.http_address().ip()], year)?;
        eventually(of_status, 3 * SOON, || async {
            let status = tls.command(0, &["status", "--exit-code"]).await?;
            ensure!(
                status.code == code && status.output.contains(of_status),
                "{status:?}"
            );
            let store = tls.command(0, &["store"]).await?.ok()?;
            ensure!(store.contains(of_store), "{store}");
            Ok(())
        })
        .await;
    }
    Ok(())
}

#[tokio::test]
async fn a_note_changes_no_exit_code() -> Result<()> {
    let cluster = Cluster::start(1).await;
    let shell = Shell::new()?.with("ROLLCALL_NODE", &cluster.node(0).address());
    shell.ok("rollcall switches set pushEnabled false").await?;
    shell
        .shows(
            "rollcall status --exit-code",
            &["note: pushes are switched off", "no problems"],
        )
        .await
}
