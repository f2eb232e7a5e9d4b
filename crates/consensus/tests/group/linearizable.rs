//! Writes and conditional writes of one instance happen one after the other, each at a moment between its request and its
//! answer, whatever nodes are killed or cut off.

use std::sync::Arc;
use std::time::Duration;

use consistency_model::{ConsistencyTester, LinearizabilityTester};
use parking_lot::Mutex;
use rollcall_consensus::Outcome;
use rollcall_consensus::parts::instances::Outcome as Done;
use tokio::time::sleep;

use crate::net::{Cluster, Net, key};
use crate::one_row::{Row, Write};

type History = Arc<Mutex<LinearizabilityTester<usize, Row>>>;

/// Writes one instance through any nodes, and notes each request and each answer.
async fn write(net: Arc<Net>, name: &'static str, writer: usize, history: History, seed: u64) -> usize {
    let mut random = fastrand::Rng::with_seed(seed);
    let (mut last, mut caller, mut n_answers) = (Done::Missing, writer, 0);
    for _ in 0..10 {
        sleep(Duration::from_millis(random.u64(0..1_500))).await;
        let stores = net.stores();
        let Some(store) = random.choice(&stores) else {
            continue;
        };
        let (write, command) = Write::draw(&mut random, key(name), &last);
        history.lock().on_invoke(caller, write).unwrap();
        match store.write(command).await {
            Ok(Outcome::Instances(done)) => {
                last = done.clone();
                n_answers += 1;
                history.lock().on_return(caller, done).unwrap();
            }
            Ok(other) => panic!("an outcome of another part: {other:?}"),
            // The write may happen later, so its caller never gets an answer.
            Err(_) => caller += 100,
        }
    }
    n_answers
}

#[tokio::test(start_paused = true)]
async fn writes_of_one_instance_have_one_order() {
    for seed in 1..=5 {
        let mut cluster = Cluster::seeded(3, seed).await;
        cluster.settled(&[0, 1, 2]).await;
        let histories = ["a", "b"].map(|name| {
            (
                name,
                Arc::new(Mutex::new(LinearizabilityTester::new(Row::Missing(0)))),
            )
        });
        let writers: Vec<_> = histories
            .iter()
            .flat_map(|(name, history)| {
                (0..4).map(|writer| {
                    write(
                        cluster.net.clone(),
                        name,
                        writer,
                        history.clone(),
                        seed * 10 + writer as u64,
                    )
                })
            })
            .map(tokio::spawn)
            .collect();
        let mut random = fastrand::Rng::with_seed(seed);
        while writers.iter().any(|writer| !writer.is_finished()) {
            sleep(Duration::from_millis(random.u64(200..2_000))).await;
            let node = cluster.leader().unwrap_or_else(|| random.usize(0..3));
            if random.bool() {
                cluster.cut(node, true);
                sleep(Duration::from_millis(random.u64(200..2_000))).await;
                cluster.cut(node, false);
            } else {
                cluster.kill(node).await;
                cluster.run(node).await;
            }
        }
        let mut n_answers = 0;
        for writer in writers {
            n_answers += writer.await.unwrap();
        }
        assert!(n_answers > 40, "seed {seed}: only {n_answers} answers");
        for (name, history) in histories {
            let history = history.lock();
            assert!(history.is_consistent(), "seed {seed}: {name}: {history:#?}");
        }
    }
}

#[test]
fn the_check_notices_a_condition_that_did_not_hold() {
    let mut history = LinearizabilityTester::new(Row::Missing(0));
    history
        .on_invret(0, Write::Put, Done::Written { version: 5 })
        .unwrap();
    history
        .on_invret(1, Write::Put, Done::Written { version: 6 })
        .unwrap();
    assert!(history.is_consistent());
    let stale = Write::PutIf(Some(5));
    history.on_invret(0, stale, Done::Written { version: 7 }).unwrap();
    assert!(!history.is_consistent());
}
