//! Scenarios with five nodes and default settings, whose links are cut, blocked in one direction or delayed. Each is a script
//! that says which node must list which instance from when on. Proxies carry the links, so these scenarios need no root.
//!
//! | file | what it has |
//! |---|---|
//! | `scripts` | the scenarios |
//! | `stage` | the nodes and their providers, and the steps that scripts share |
//! | `observers` | a reader and a subscriber at each node |
//! | `demands` | what each of them must see |

mod demands;
mod observers;
mod scripts;
mod stage;

use std::sync::Arc;

pub(crate) use self::scripts::{PARTITIONS, Partition};
use self::stage::{N_NODES, Stage};
use crate::findings::{Fault, Findings, Outcome};

/// Runs a scenario on new nodes. `consumers` are official clients, as `NAME=PROGRAM ARGUMENT...`.
pub(crate) async fn perform(partition: Partition, consumers: &[String]) -> Outcome {
    let findings = Arc::new(Findings::new(partition.name()));
    let mut stage = Stage::start(&findings).await;
    eprintln!("{}: {N_NODES} nodes", partition.name());
    let played = Box::pin(partition.play(&mut stage, consumers)).await;
    if let Err(error) = played.and_then(|()| stage.cluster.check()) {
        findings.fault(Fault::BrokenNode, || format!("{error:#}"));
    }
    let mut outcome = findings.next("");
    outcome.n_nodes = N_NODES;
    if !outcome.is_good() {
        stage.cluster.print_logs();
    }
    outcome
}
