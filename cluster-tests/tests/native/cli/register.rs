//! `rollcall register`: signals, exit codes, and the order of deregistration and signal.

use std::fs;
use std::net::TcpListener;

use anyhow::{Result, ensure};
use cluster_tests::ports::Block;
use rustix::process::Signal;
use serde_json::json;

use super::shell::Shell;
use crate::api::OPEN;

/// Says when it runs, and what is registered when it gets a signal. It ends with its parent.
const PROGRAM: &str = r#"
trap 'echo "reloaded with $(rollcall instances --json | grep -c port)"' HUP
trap 'echo "ended with $(rollcall instances --json | grep -c port)"; exit 7' TERM
echo running
while kill -0 $PPID; do sleep 0.1; done
"#;

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_program_gets_its_signal_after_the_deregistration_and_sets_the_exit_code() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, _) = Shell::in_own_namespace(cluster.node(0)).await?;
    fs::write(shell.home().join("program"), PROGRAM)?;
    let mut job = shell.start("env --default-signal=HUP rollcall register web 10.28.2.1:80 -- sh program")?;
    job.prints("running").await?;
    job.signal(Signal::HUP)?;
    job.prints("reloaded with 1").await?;
    job.signal(Signal::TERM)?;
    ensure!(
        job.exit_code().await? == 7 && job.output().ends_with("ended with 0\n"),
        "{}",
        job.output()
    );
    Ok(())
}

#[tokio::test]
async fn a_second_signal_does_not_wait_for_the_grace() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, _) = Shell::in_own_namespace(cluster.node(1)).await?;
    fs::write(shell.home().join("program"), PROGRAM)?;
    let mut job = shell.start("rollcall register web 10.28.2.2:80 --grace 1h -- sh program")?;
    job.prints("running").await?;
    job.signal(Signal::TERM)?;
    shell.shows("rollcall instances --json", &["[]"]).await?;
    ensure!(!job.output().contains("ended"));
    job.signal(Signal::TERM)?;
    ensure!(job.exit_code().await? == 7);
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn however_a_program_ends_its_instance_is_gone() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, _) = Shell::in_own_namespace(cluster.node(2)).await?;
    for (program, code) in [
        ("true", 0),
        ("sh -c 'exit 3'", 3),
        ("sh -c 'kill -9 $$'", 137),
        ("./none", 127),
        ("./bin", 126),
    ] {
        shell
            .fails(
                &format!("rollcall register job 10.28.2.3:80 -- {program}"),
                code,
                "",
            )
            .await?;
        ensure!(shell.json("rollcall instances").await? == json!([]), "{program}");
    }
    ensure!(shell.ok("echo input | rollcall register job :80 -- cat").await? == "input\n");
    for (arguments, reason) in [
        ("job 10.28.2.3", "has no port"),
        ("job :80 -m version", "want key=value"),
        ("job :80 --weight 1e9", "weight"),
        ("'a b' :80", "service name"),
    ] {
        shell
            .fails(
                &format!("rollcall register {arguments} -- touch started"),
                64,
                reason,
            )
            .await?;
    }
    ensure!(!shell.home().join("started").exists());
    Ok(())
}

#[tokio::test]
async fn an_instance_has_its_flags_over_both_protocols_and_ctrl_c_ends_it() -> Result<()> {
    let cluster = OPEN.get().await;
    let (shell, _) = Shell::in_own_namespace(cluster.node(0)).await?;
    for (flag, kind) in [("", "connection"), ("--http", "heartbeat")] {
        let mut job = shell
            .register(&format!(
                "G@@web 10.28.2.4:80 --cluster eu --weight 2.5 -m a=b=c {flag}"
            ))
            .await?;
        shell
            .shows(
                "rollcall instances web",
                &["G@@web 10.28.2.4:80 healthy", &format!("2.5 eu {kind} a=b=c")],
            )
            .await?;
        job.signal(Signal::INT)?;
        ensure!(job.exit_code().await? == 0);
        ensure!(shell.json("rollcall instances").await? == json!([]));
    }
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn an_instance_can_wait_for_its_port_or_be_persistent() -> Result<()> {
    let (cluster, block) = (OPEN.get().await, Block::claim(1));
    let ((shell, _), address) = (
        Shell::in_own_namespace(cluster.node(1)).await?,
        block.place(0).address(),
    );
    fs::write(shell.home().join("program"), PROGRAM)?;
    let job = shell.start(&format!(
        "rollcall register web {address} --when-listening -- sh program"
    ))?;
    job.prints("running").await?;
    ensure!(shell.json("rollcall instances web").await?[0]["state"] == "disabled");
    let _listener = TcpListener::bind(&address)?;
    shell.shows("rollcall instances web", &[" healthy"]).await?;
    shell
        .fails(&format!("rollcall deregister web {address}"), 1, "connection")
        .await?;

    shell
        .ok(&format!("rollcall register db {address} --persistent"))
        .await?;
    shell.shows("rollcall instances db", &["store"]).await?;
    shell.ok(&format!("rollcall deregister db {address}")).await?;
    shell
        .fails(&format!("rollcall deregister db {address}"), 1, "no instance")
        .await
}
