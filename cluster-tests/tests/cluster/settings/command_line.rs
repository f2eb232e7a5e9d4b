//! Flags and variables of the program itself.

use anyhow::{Context, Result, ensure};

use crate::settings::{Dir, NONE, refused};

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_slip_prints_no_part_of_a_secret() -> Result<()> {
    let dir = Dir::new()?;
    let slips: [&[&str]; 10] = [
        &["--cluster-secret sesame"],
        &["--cluster-secret", "open", "sesame"],
        &["--cluster-secret=open", "sesame"],
        &["--cluster-secretsesame"],
        &["--cluster-secrt sesame"],
        &["ROLLCALL_CLUSTER_SECRET=sesame"],
        &["settings", "--admin-password", "open", "sesame"],
        &["settings", "--data-dir", "--token-keys", "sesame"],
        &["settings", "--port", "--second-cluster-secret=sesame"],
        &["settings", "--cluster-name", "a --cluster-secret sesame"],
    ];
    for slip in slips {
        let printed = dir.run(slip, NONE).await?;
        let is_shown = printed.error.contains("sesame") || printed.output.contains("sesame");
        ensure!(printed.code == 64 && !is_shown, "{slip:?}: {printed:?}");
    }
    refused(
        &dir.run(&["--cluster-secret", "open", "sesame"], NONE).await?,
        "argument 3 is not understood",
    )?;
    refused(
        &dir.settings("--cluster-secret a --colour red").await?,
        "--colour",
    )
}

#[tokio::test]
async fn the_variables_of_tests_are_no_settings() -> Result<()> {
    let variables = [("ROLLCALL_BIN", "rollcall"), ("ROLLCALL_SIM_SEED", "1")];
    Dir::new()?.run(&["settings"], &variables).await?.ok()?;
    Ok(())
}

#[cfg(feature = "full")]
#[tokio::test]
async fn the_allocator_has_its_settings_without_a_variable() -> Result<()> {
    let report = [("_RJEM_MALLOC_CONF", "stats_print:true")];
    let printed = Dir::new()?.run(&["--version"], &report).await?;
    for setting in ["opt.dirty_decay_ms: 1000 ", "opt.background_thread: true"] {
        ensure!(printed.error.contains(setting), "{setting}: {printed:?}");
    }
    Ok(())
}

#[tokio::test]
async fn the_version_names_the_commit() -> Result<()> {
    let line = Dir::new()?.run(&["--version"], NONE).await?.ok()?;
    let commit = line.strip_prefix(concat!("rollcall ", env!("CARGO_PKG_VERSION"), " (commit "));
    let commit = commit
        .and_then(|rest| rest.strip_suffix(")\n"))
        .with_context(|| line.clone())?;
    let workspace = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
    if let Some(named) = option_env!("SOURCE_COMMIT").filter(|named| !named.is_empty()) {
        ensure!(commit == named, "{line}");
    } else if std::path::Path::new(workspace).join(".git").exists() {
        // The program may be older than the last commit.
        let mut git = std::process::Command::new("git");
        git.args([
            "-C",
            workspace,
            "cat-file",
            "-t",
            commit.trim_end_matches("-dirty"),
        ]);
        ensure!(
            cluster_tests::binary::output(git).await?.stdout == b"commit\n",
            "{line}"
        );
    } else {
        ensure!(commit == "unknown", "{line}");
    }
    Ok(())
}
