//! Runs `scripts/run-cluster.sh`, and tests when it says that its nodes are ready.

use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::http::Http;
use cluster_tests::ports::{Block, Place};
use cluster_tests::wait::try_eventually;
use cluster_tests::{binary, reaper};
use rustix::process::{Pid, Signal, kill_process};

const START_TIMEOUT: Duration = Duration::from_mins(2);
const LAST_LINE: &str = "Ctrl-C";

/// The running script. Dropping it ends the script, and waits for that.
pub(crate) struct Script {
    process: Child,
    output_file: PathBuf,
    pub(crate) output: String,
}

impl Script {
    /// Runs the demo on `n_nodes`. Returns when the script has printed its last line.
    pub(crate) async fn start(place: &Place, n_nodes: usize, dir: &Path) -> Result<Self> {
        Self::spawn(&["--demo"], place, n_nodes, dir)?
            .wait_for(LAST_LINE)
            .await
    }

    /// Runs `n_nodes` from the port of `place` on, with their data in `dir`.
    fn spawn(flags: &[&str], place: &Place, n_nodes: usize, dir: &Path) -> Result<Self> {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../scripts/run-cluster.sh");
        let (output_file, mut command) = (dir.join("output"), binary::command_of(&script));
        let file = std::fs::File::create(&output_file)?;
        command
            .args(flags)
            .args(["--nodes", &n_nodes.to_string(), "--port", &place.port.to_string()])
            .args(["--", "--data-dir"])
            .arg(dir.join("data"))
            .env("ROLLCALL_BIN", binary::rollcall())
            .env("TMPDIR", dir)
            .stdin(Stdio::null())
            .stdout(file.try_clone()?)
            .stderr(file);
        let process = binary::spawn(&mut command)?;
        reaper::watch_pid(process.id());
        Ok(Script {
            process,
            output_file,
            output: String::new(),
        })
    }

    /// Fails if the start succeeds or ends without printing `text`.
    async fn wait_for(mut self, text: &str) -> Result<Self> {
        self.output = try_eventually(START_TIMEOUT, || async {
            let output = std::fs::read_to_string(&self.output_file)?;
            let is_over = [text, LAST_LINE, "has ended"]
                .iter()
                .any(|end| output.contains(end));
            ensure!(is_over, "so far: {output}");
            Ok(output)
        })
        .await?;
        self.children().into_iter().for_each(reaper::watch_pid);
        ensure!(self.output.contains(text), "{}", self.output);
        Ok(self)
    }

    /// The process ids that the script has printed.
    pub(crate) fn children(&self) -> Vec<u32> {
        let lines = self.output.lines();
        lines
            .filter_map(|line| line.rsplit_once("pid ")?.1.parse().ok())
            .collect()
    }
}

impl Drop for Script {
    fn drop(&mut self) {
        kill_process(Pid::from_child(&self.process), Signal::TERM).ok();
        self.process.wait().ok();
        reaper::forget_pid(self.process.id());
        self.children().into_iter().for_each(reaper::forget_pid);
    }
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn other_nodes_with_the_data_of_three_are_not_ready_and_both_ways_out_work() -> Result<()> {
    let (block, dir) = (Block::claim_on("127.0.0.1", 3), tempfile::tempdir()?);
    let (place, data) = (block.place(0), dir.path().join("data"));
    let takes_writes = async |n_nodes| {
        let _script = Script::spawn(&[], place, n_nodes, dir.path())?
            .wait_for(LAST_LINE)
            .await?;
        Http::new(place.http())
            .eventually_publish("G", "nodes", &format!("{n_nodes}"))
            .await;
        anyhow::Ok(())
    };
    takes_writes(3).await?;

    let advice = format!("--nodes and --port again, or delete {}/", data.display());
    let other_ports = Block::claim_on("127.0.0.1", 3);
    for (place, n_nodes) in [(place, 1), (other_ports.place(0), 3)] {
        let script = Script::spawn(&[], place, n_nodes, dir.path())?;
        let script = script.wait_for(&advice).await?;
        assert!(!script.output.contains("ready:"), "{}", script.output);
    }

    takes_writes(3).await?;
    std::fs::remove_dir_all(data)?;
    takes_writes(1).await
}
