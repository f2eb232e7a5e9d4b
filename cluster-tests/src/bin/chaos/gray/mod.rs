//! Gray failures: a node runs and its clients reach it, but it cannot do its work. Three nodes with default settings, and
//! official Java clients.
//!
//! | file | what it has |
//! |---|---|
//! | `scripts`, `flood_scripts` | the scenarios |
//! | `stage` | the nodes, and the checks that scripts share |
//! | `programs` | the Java clients and HAProxy |

mod flood_scripts;
mod programs;
mod scripts;
mod stage;

use cluster_tests::Cluster;
use cluster_tests::network::Namespaces;

pub(crate) use self::scripts::{FLOODS, GRAY_FAILURES, GrayFailure};
use self::stage::Stage;
use crate::findings::{Fault, Findings, N_NODES, Outcome};

/// Runs a scenario on new nodes. `fleets` are the Java programs, as `NAME=PROGRAM ARGUMENT...`.
pub(crate) async fn perform(failure: GrayFailure, network: &Namespaces, fleets: &[String]) -> Outcome {
    eprintln!("{}: {N_NODES} nodes", failure.name);
    let builder = Cluster::builder(N_NODES.into()).in_namespaces(network.all());
    let mut builder = builder
        .flag("--cluster-secret", "of the chaos run")
        .flag("--operator-token-file", cluster_tests::command_line::TOKEN);
    if failure.is_flood() {
        // The default under a quota of up to one core. The nodes get theirs only after the start.
        builder = builder.flag("--worker-threads", "1");
    }
    let stage = Stage {
        name: failure.name,
        cluster: builder.start().await,
        findings: Findings::new(failure.name),
        network,
        fleets,
    };
    let played = Box::pin(failure.play(&stage)).await;
    stage.judge(
        Fault::BrokenNode,
        played.and(network.stop_dropping()).and(stage.cluster.check()),
    );
    let outcome = stage.findings.next("");
    if !outcome.is_good() {
        stage.cluster.print_logs();
    }
    outcome
}
