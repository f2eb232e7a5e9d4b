//! The scenarios against r-nacos, a server that is not ours. `RNACOS_BIN` names its program.
//!
//! Left out is what r-nacos does otherwise: over HTTP it registers each instance as healthy and names no type of a
//! content, a batch only adds instances, and it ignores the condition of a publication.

use std::panic::AssertUnwindSafe;
use std::process::Stdio;

use anyhow::{Context, Result, anyhow, ensure};
use cluster_tests::ports::Block;
use cluster_tests::wait::try_eventually;
use futures_util::FutureExt;
use futures_util::future::join_all;
use rollcall_client::Transport;

use crate::scenarios::{self, Target};
use crate::support::{PATIENCE, TRANSPORTS, patient};

/// Runs the scenarios at the same time, and fails with the names of all that have failed.
macro_rules! run_all {
    ($target:expr, $($name:ident),* $(,)?) => {{
        let runs = [$(async {
            let outcome = AssertUnwindSafe(Box::pin(scenarios::$name($target))).catch_unwind().await;
            let result = outcome.unwrap_or_else(|_| Err(anyhow!("an assertion has failed")));
            result.err().map(|error| format!("{} over {:?}: {error:#}", stringify!($name), $target.transport))
        }.boxed_local()),*];
        join_all(runs).await.into_iter().flatten().collect::<Vec<_>>()
    }};
}

#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn the_scenarios_pass_against_rnacos() -> Result<()> {
    let program = std::env::var("RNACOS_BIN").context("RNACOS_BIN must name the program of r-nacos")?;
    let (block, folder) = (Block::claim(1), tempfile::tempdir()?);
    let (http, grpc) = (block.place(0).http(), block.place(0).grpc());
    let _server = tokio::process::Command::new(program)
        .current_dir(folder.path())
        .env("RNACOS_DATA_DIR", folder.path())
        .env("RNACOS_SDK_HOST", http.ip().to_string())
        .env("RNACOS_HTTP_PORT", http.port().to_string())
        .env("RNACOS_GRPC_PORT", grpc.port().to_string())
        .env("RNACOS_RAFT_NODE_ADDR", grpc.to_string())
        .env("RNACOS_HTTP_CONSOLE_PORT", "0")
        .env("RUST_LOG", "error")
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .spawn()?;
    let client = patient(http, Transport::Http).build()?;
    try_eventually(PATIENCE, || async {
        Ok(client.publish_config("first", "any").await?)
    })
    .await?;
    let failures = join_all(TRANSPORTS.map(async |transport| {
        let target = Target {
            servers: [http.to_string(), http.to_string()],
            transport,
        };
        run_all!(
            &target,
            an_instance_is_listed_with_all_its_fields_until_its_guard_ends,
            a_watch_tells_what_was_added_changed_and_removed,
            a_dropped_watch_can_be_opened_again,
            groups_namespaces_and_unusual_names_are_kept_apart,
            services_are_listed_in_pages,
            shutdown_deregisters_and_ends_the_watches,
            contents_are_kept_to_the_byte,
            a_watch_hears_of_each_content_and_of_the_removal,
            a_watch_of_each_of_many_configurations_gets_the_newest,
            a_typed_watch_keeps_the_last_good_value,
        )
    }))
    .await
    .concat();
    ensure!(failures.is_empty(), "{}", failures.join("\n"));
    Ok(())
}
