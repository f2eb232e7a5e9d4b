//! Official clients race with themselves when a change closely follows a subscription or a fetch. These tests aim changes at
//! those moments, and judge what the application holds in the end: the cache of its client, and the last value of its listener.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::wait::try_eventually;
use cluster_tests::{Client, Cluster, Instance, Service, unique};
use futures_util::future::try_join_all;
use tokio::sync::Mutex;
use tokio::time::sleep;

use super::{Program, command_of};

/// Tries of each race. Each has its own service, so none waits for the push of another.
const N_TRIES: usize = 300;
const N_UNDOS: usize = 100;
const N_STARTS: usize = 150;
/// Nodes protect a new subscription for this time. A try in which the machine has stalled for longer is replaced.
const HOLD: Duration = Duration::from_millis(750);
/// The time between reading a list and adding a listener.
const OWN_WORK: Duration = Duration::from_millis(30);

/// When the last instance of a service registers.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Race {
    /// While the list is first read. The response can overwrite the push in the cache.
    FirstRead,
    /// After the list is read, and before a listener is added. The push then reaches only the cache.
    LateListener,
    /// While a listener subscribes. The push can overtake the response on the way to the listener.
    Subscription,
}

/// A program `NAME-races`, whose client uses the first node.
struct Application {
    program: Mutex<Program>,
    cluster: Cluster,
}

impl Application {
    async fn start(name: &'static str, n_nodes: usize) -> Result<Self> {
        let command = tokio::task::spawn_blocking(|| command_of(name)).await??;
        let cluster = Cluster::start(n_nodes).await;
        let mut program = Program::start(&command, &cluster)?;
        program.must("subscribe warm-up").await?;
        let program = Mutex::new(program);
        Ok(Application { program, cluster })
    }

    /// Runs a command, and returns its result for each name.
    async fn run(&self, verb: &str, names: &[String]) -> Result<Vec<String>> {
        let command = format!("{verb} {}", names.join(" "));
        let line = self.program.lock().await.must(&command).await?;
        let results: Vec<_> = line.split(' ').skip(1).map(str::to_owned).collect();
        ensure!(results.len() == names.len(), "{verb}: {line}");
        Ok(results)
    }

    /// Returns the services of the tries. Each ends with an instance of both providers.
    async fn provoke(&self, race: Race, [early, late]: &[Client; 2]) -> Result<Vec<String>> {
        let (mut tried, mut n_stalled, mut window) = (Vec::new(), 0, Duration::ZERO);
        while tried.len() < N_TRIES {
            let n_together = if race == Race::LateListener { 2 } else { 1 };
            let names: Vec<_> = (0..n_together).map(|_| unique("race")).collect();
            register(early, &names, 1).await?;
            let began = Instant::now();
            if race == Race::LateListener {
                self.run("read", &names).await?;
                register(late, &names, 2).await?;
                sleep(OWN_WORK).await;
                self.run("subscribe", &names).await?;
            } else {
                let verb = if race == Race::FirstRead {
                    "read"
                } else {
                    "subscribe"
                };
                let call = async { self.run(verb, &names).await.map(|_| began.elapsed()) };
                let change = async {
                    pause_within(window).await?;
                    register(late, &names, 2).await
                };
                // The request is on its way to the node for about half of a call, on any machine.
                window = tokio::try_join!(call, change)?.0 / 2;
            }
            if began.elapsed() < HOLD {
                tried.extend(names);
            } else {
                n_stalled += 1;
                ensure!(n_stalled < N_TRIES, "{race:?}: too many tries have stalled");
            }
        }
        println!("{race:?}: {N_TRIES} tries, beside {n_stalled} that have stalled");
        Ok(tried)
    }
}

async fn register(provider: &Client, names: &[String], port: u16) -> Result<()> {
    let instance = Instance::at("127.0.0.1", port);
    let one = async |name| provider.register(&Service::new(name), &instance).await;
    try_join_all(names.iter().map(one)).await.map(drop)
}

/// Waits for a random part of this time. The timers of tokio are too coarse for that.
async fn pause_within(window: Duration) -> Result<()> {
    let pause = window.mul_f64(fastrand::f64());
    Ok(tokio::task::spawn_blocking(move || std::thread::sleep(pause)).await?)
}

/// Waits until a check passes twice in a row, a second apart: an older value may still be on its way to a listener.
async fn in_the_end(check: impl AsyncFn() -> Result<()>) -> Result<()> {
    try_eventually(2 * SOON, || async {
        let first = check().await;
        sleep(Duration::from_secs(1)).await;
        first?;
        check().await
    })
    .await
}

async fn holds_current_lists(name: &'static str) -> Result<()> {
    let application = Application::start(name, 1).await?;
    let node = application.cluster.node(0);
    let providers = [node.client().await?, node.client().await?];
    let mut questions = Vec::new();
    for race in [Race::FirstRead, Race::LateListener, Race::Subscription] {
        let names = application.provoke(race, &providers).await?;
        if race != Race::FirstRead {
            questions.push((race, "held", names.clone()));
        }
        questions.push((race, "cached", names));
    }
    in_the_end(async || {
        let mut stale = Vec::new();
        for (race, verb, names) in &questions {
            let sizes = application.run(verb, names).await?;
            match sizes.iter().filter(|size| *size != "2").count() {
                0 => {}
                n_stale => stale.push(format!("{race:?}: {n_stale} {verb}")),
            }
        }
        ensure!(
            stale.is_empty(),
            "{name} has stale lists, of {N_TRIES} each: {stale:?}"
        );
        Ok(())
    })
    .await
}

/// Each configuration goes from `a` to `b`, and back while the client fetches `b`.
async fn hears_of_quick_undos(name: &'static str) -> Result<()> {
    let application = Application::start(name, 1).await?;
    let http = application.cluster.node(0).http();
    let names: Vec<_> = (0..N_UNDOS).map(|_| unique("undone")).collect();
    let all_hold_a = async || {
        let heard = application.run("heard", &names).await?;
        let n_stale = heard.iter().filter(|contents| !contents.ends_with('a')).count();
        ensure!(n_stale == 0, "{name}: {n_stale} of {N_UNDOS} listeners are stale");
        Ok(())
    };
    application.run("listen", &names).await?;
    for data_id in &names {
        http.eventually_publish("DEFAULT_GROUP", data_id, "a").await;
    }
    in_the_end(&all_hold_a)
        .await
        .map_err(|error| error.context("before any undo"))?;
    let undo = async |data_id: &String| {
        for content in ["b", "a"] {
            http.eventually_publish("DEFAULT_GROUP", data_id, content).await;
            pause_within(Duration::from_millis(4 << fastrand::u8(..5))).await?;
        }
        anyhow::Ok(())
    };
    // A client that is busy with other configurations needs longer from a fetch to its next comparison.
    for some in names.chunks(4) {
        try_join_all(some.iter().map(&undo)).await?;
    }
    in_the_end(&all_hold_a).await?;
    let heard = application.run("heard", &names).await?;
    let n_hits = heard.iter().filter(|contents| contents.contains('b')).count();
    println!("{name}: {n_hits} of {N_UNDOS} listeners got the content that was taken back");
    ensure!(n_hits > 0, "each undo came before the fetch");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh interop"]
async fn java_applications_that_start_together_find_each_other() -> Result<()> {
    let application = Application::start("java-races@2.5.1", 3).await?;
    let mut n_started = 0;
    while n_started < N_STARTS {
        let prefix = [format!("fleet-{n_started}-")];
        n_started += application.run("deploy", &prefix).await?[0].parse::<usize>()?;
        in_the_end(async || {
            let n_lacking = application.run("lacking", &prefix).await?.remove(0);
            ensure!(
                n_lacking == "0",
                "{n_lacking} of {n_started} applications keep an empty list"
            );
            Ok(())
        })
        .await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh interop"]
async fn the_java_sdk_1_4_holds_current_lists() -> Result<()> {
    holds_current_lists("java-races@1.4.7").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh interop"]
async fn the_java_sdk_2_2_holds_current_lists() -> Result<()> {
    holds_current_lists("java-races@2.2.3").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh interop"]
async fn the_java_sdk_2_5_holds_current_lists() -> Result<()> {
    holds_current_lists("java-races@2.5.1").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh interop"]
async fn the_go_sdk_holds_current_lists() -> Result<()> {
    holds_current_lists("go-races").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh interop"]
async fn the_python_sdk_holds_current_lists() -> Result<()> {
    holds_current_lists("python-races").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh interop"]
async fn the_go_sdk_hears_of_quick_undos() -> Result<()> {
    hears_of_quick_undos("go-races").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh interop"]
async fn the_python_sdk_hears_of_quick_undos() -> Result<()> {
    hears_of_quick_undos("python-races").await
}

/// CR-6. After a reconnection, Java 2.2 discards the responses to its subscriptions, and relies on a push for each.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "run by scripts/test.sh interop"]
async fn both_cluster_filters_of_the_java_sdk_2_2_catch_up_after_a_reconnection() -> Result<()> {
    let application = Application::start("java-races@2.2.3", 3).await?;
    let cluster = &application.cluster;
    let names: Vec<_> = (0..24).map(|_| unique("filtered")).collect();
    let all_hold = async |wanted: &str| {
        let mut sizes = application.run("held", &names).await?;
        sizes.extend(application.run("held-cluster", &names).await?);
        let n_stale = sizes.iter().filter(|size| *size != wanted).count();
        ensure!(
            n_stale == 0,
            "{n_stale} of {} lists lack instance {wanted}",
            sizes.len()
        );
        Ok(())
    };
    let early = cluster.node(1).client().await?;
    let late = cluster.node(1).client().await?;
    application.run("subscribe", &names).await?;
    application.run("subscribe-cluster", &names).await?;
    register(&early, &names, 1).await?;
    in_the_end(async || all_hold("1").await).await?;

    cluster.node(0).kill();
    register(&late, &names, 2).await?;
    cluster.node(0).start();
    cluster.ready().await;
    in_the_end(async || all_hold("2").await).await
}
