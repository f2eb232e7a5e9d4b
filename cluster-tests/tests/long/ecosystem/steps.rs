//! The steps of the tests for both kinds of applications. Each step is a check and prints a line when it has passed.

use std::fmt::{Display, Formatter};
use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::command_line::rollcall_with;
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Cluster, Http, Node, Service, Watch, eventually};

use crate::ecosystem::app::App;

/// Longest time until an application has started, on a busy machine.
pub(crate) const JVM_STARTS: Duration = Duration::from_mins(2);

/// Number of calls with each reference that show that the consumer still works: about two seconds.
const SOME_CALLS: usize = 40;

/// Time for [`SOME_CALLS`].
const CALLS_GO_ON: Duration = Duration::from_secs(30);

/// Time in which each of several providers gets at least one call.
const CALLED_WITHIN: Duration = Duration::from_secs(2);

/// Longest time from the end of a provider to the last call to it.
const LAST_CALL_WITHIN: Duration = Duration::from_secs(3);

/// Waits until `rollcall status --exit-code` succeeds: nothing that a framework normally does is a problem.
pub(crate) async fn has_no_problems(cluster: &Cluster) {
    eventually("the status has no problem", 3 * SOON, || async {
        let printed = rollcall_with(cluster.node(0), TOKEN_FILE, &["status", "--exit-code"]).await?;
        ensure!(printed.code == 0, "{}{}", printed.output, printed.error);
        ensure!(!printed.output.contains("a proxy"), "{}", printed.output);
        Ok(())
    })
    .await;
}

/// A cluster, and a consumer that calls all the time.
pub(crate) struct Steps<'a> {
    title: &'static str,
    cluster: &'a Cluster,
    consumer: &'a App,
    vias: &'static [&'static str],
    n_passed: usize,
}

impl<'a> Steps<'a> {
    /// `vias` are the references of the consumer.
    pub(crate) fn new(
        title: &'static str,
        cluster: &'a Cluster,
        consumer: &'a App,
        vias: &'static [&'static str],
    ) -> Self {
        Steps {
            title,
            cluster,
            consumer,
            vias,
            n_passed: 0,
        }
    }

    /// Prints a passed check.
    pub(crate) fn passed(&mut self, what: impl Display) {
        self.n_passed += 1;
        println!("ok  {}: {what}", self.title);
    }

    /// Checks the status of the cluster, and prints the number of passed checks.
    pub(crate) async fn end(mut self) {
        has_no_problems(self.cluster).await;
        self.passed("`status --exit-code` finds no problem");
        println!("{}: {} checks passed", self.title, self.n_passed);
    }

    /// Waits until every node lists exactly these providers of a service.
    pub(crate) async fn listed(&mut self, service: &Service, providers: &[&str], within: Duration) {
        let check = |list: &cluster_tests::List| list.expect(providers);
        self.cluster.eventually_list(service, within, check).await;
        self.passed(format!(
            "every node lists {} at {}",
            service.name,
            providers.join(", ")
        ));
    }

    /// Waits until the consumer calls a provider with a reference.
    pub(crate) async fn reaches(&mut self, via: &str, provider: &str, within: Duration) {
        let from = Instant::now();
        let what = format!("{provider} is called via {via}");
        let took = eventually(&what, within, || async {
            self.consumer.check()?;
            let calls = self.consumer.record().since(from);
            let n_answers = calls.answers(via);
            ensure!(n_answers.contains_key(provider), "answers are from {n_answers:?}");
            Ok(from.elapsed())
        })
        .await;
        self.passed(format!("{what}, within {:.1} s", took.as_secs_f64()));
    }

    /// Waits until the consumer has made more calls with each reference.
    async fn calls_go_on(&self) {
        let from = Instant::now();
        eventually("calls continue", CALLS_GO_ON, || async {
            self.consumer.check()?;
            self.consumer.record().since(from).at_least(SOME_CALLS, self.vias)
        })
        .await;
    }

    /// Restarts each node, first in good order and then by `kill -9`. Between two nodes it waits only for readiness and
    /// some calls. No call fails, and no list of any node lacks a living provider.
    pub(crate) async fn nodes_restart_one_by_one(&mut self, live: &[(Service, Vec<String>)]) -> Result<()> {
        let https: Vec<Http> = self.cluster.nodes().iter().map(Node::http).collect();
        let n_nodes = https.len();
        let rounds = [Ending::InOrder, Ending::Killed];
        for (how, i) in rounds
            .into_iter()
            .flat_map(|how| (0..n_nodes).map(move |i| (how, i)))
        {
            let from = Instant::now();
            let watch = Watch::start(https.clone(), live.to_vec());
            let node = self.cluster.node(i);
            match how {
                Ending::Killed => node.kill(),
                Ending::InOrder => {
                    node.terminate();
                    node.wait_exit(SOON).await;
                }
            }
            node.start();
            self.cluster.ready().await;
            self.calls_go_on().await;

            let calls = self.consumer.record().since(from);
            calls.none_failed()?;
            let n_calls = calls.at_least(SOME_CALLS, self.vias)?;
            let seen = watch.seen();
            ensure!(seen.gaps.is_empty(), "lists with gaps: {:?}", seen.gaps);
            self.passed(format!(
                "node {} {how} and started again: none of {n_calls} calls failed, and none of {} lists lacked a provider",
                i + 1,
                seen.answers
            ));
        }
        for (service, providers) in live {
            eventually("every provider has a connection again", 3 * SOON, || async {
                let rows = https[0].rows(service).await?;
                let publishers: Vec<_> = rows.iter().flat_map(|row| &row.publishers).collect();
                // A provider with several entries is named once for each.
                let n_providers = std::collections::BTreeSet::from_iter(providers).len();
                ensure!(publishers.len() == n_providers, "{rows:?}");
                ensure!(publishers.iter().all(|p| !p.is_orphan), "{rows:?}");
                Ok(())
            })
            .await;
        }
        self.cluster.equal(SOON).await;
        self.passed("afterwards all nodes have the same instances, each with one living publisher");
        Ok(())
    }

    /// Checks that the consumer soon stops calling a provider that ended at this time. After an end in good order no
    /// call fails. After a kill, calls fail for a moment, but none because there is no provider.
    pub(crate) async fn no_longer_calls(
        &mut self,
        provider: &str,
        how: Ending,
        ended: Instant,
    ) -> Result<()> {
        self.calls_go_on().await;
        let calls = self.consumer.record().since(ended);
        calls.all_had_a_provider()?;
        if how == Ending::InOrder {
            calls.none_failed()?;
        }
        let before = self.consumer.record().since(ended - CALLED_WITHIN);
        let Some(last) = before.last_use_of(provider) else {
            bail!("{provider} was not even called in the {CALLED_WITHIN:?} before its end");
        };
        let after = last.at.saturating_duration_since(ended + last.waited);
        ensure!(
            after <= LAST_CALL_WITHIN,
            "{provider} was called {after:?} after its end"
        );
        self.passed(format!(
            "{provider}, which {how}, was last called {} ms later; {} calls failed",
            after.as_millis(),
            calls.n_failed()
        ));
        Ok(())
    }
}

/// The way in which an application ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    /// By SIGTERM, in good order.
    InOrder,
    /// By `kill -9`.
    Killed,
}

impl Display for Ending {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Ending::InOrder => "was asked to end",
            Ending::Killed => "was killed",
        })
    }
}
