//! Commands say what is wrong with the server that they ask.

use anyhow::{Result, ensure};
use cluster_tests::Cluster;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

use super::shell::Shell;

#[tokio::test]
async fn status_names_an_awaited_import_and_can_fail_for_it() -> Result<()> {
    let cluster = Cluster::builder(1).flag("--awaits-import", "true").start().await;
    let shell = Shell::new()?.with("ROLLCALL_NODE", &cluster.node(0).address());
    shell
        .shows("rollcall status", &["awaits an import", "config complete"])
        .await?;
    ensure!(shell.run("rollcall status --exit-code").await?.code == 1);
    shell.ok("rollcall config complete").await?;
    shell
        .shows("rollcall status --exit-code", &["no problems"])
        .await?;
    cluster.node(0).kill();
    shell
        .fails("rollcall status --exit-code", 2, "does not answer")
        .await
}

/// A server that has only the path of the state, as Nacos has it. Returns its address.
async fn server_with_state_at(path: &'static str) -> Result<String> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?.to_string();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let (mut lines, mut is_state) = (BufReader::new(&mut stream).lines(), false);
            while let Ok(Some(line)) = lines.next_line().await
                && !line.is_empty()
            {
                is_state |= line.starts_with(&format!("GET {path} "));
            }
            let (status, body) = match is_state {
                true => (200, r#"{"startup_mode":"standalone"}"#),
                false => (404, "<html>Not Found</html>"),
            };
            let length = body.len();
            let response =
                format!("HTTP/1.1 {status} \r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}");
            let _ = stream.write_all(response.as_bytes()).await;
        }
    });
    Ok(address)
}

#[cfg(feature = "full")]
#[tokio::test]
async fn a_nacos_server_is_named_as_such() -> Result<()> {
    let shell = Shell::new()?;
    for path in ["/nacos/v1/console/server/state", "/nacos/v3/admin/core/state"] {
        let address = server_with_state_at(path).await?;
        for command in ["config get a", "health", "status", "users", "backup file"] {
            let advice = format!("rollcall config import --from http://{address}/nacos");
            shell
                .fails(&format!("rollcall {command} --node {address}"), 1, &advice)
                .await?;
        }
    }
    let other = server_with_state_at("/elsewhere").await?;
    for command in ["health", "status", "config get a"] {
        shell
            .fails(
                &format!("rollcall {command} --node {other}"),
                1,
                "another program",
            )
            .await?;
    }
    Ok(())
}
