//! Official clients follow a list that is long and short in turns, directly and through proxies. Those that read gzip get the
//! long ones compressed.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use cluster_tests::daemon::{Daemon, nginx_stream_module};
use cluster_tests::ports::{Block, Place};
use cluster_tests::{Cluster, Instance, Node, Service};

use super::{ANSWER_WITHIN, Program, command_of};

/// Numbers of instances. The first list has 200 KB, and the third 24 KB.
const TURNS: [u16; 4] = [500, 2, 60, 3];
const COMPRESSED: &str = "rollcall_compressed_lists_total";

#[derive(Clone, Copy, PartialEq, Debug)]
enum Gets {
    Gzip,
    Plain,
}

#[derive(Clone, Copy, Debug)]
enum Way {
    Direct,
    /// Over TCP at both ports.
    Haproxy,
    /// Over HTTP at the main port, and TCP at the other.
    Nginx,
}

impl Way {
    async fn start_proxy(self, front: &Place, node: &Node) -> Result<Option<Daemon>> {
        let (main, grpc): (SocketAddr, SocketAddr) = (front.http(), front.grpc());
        let (to_main, to_grpc) = (node.http_address(), node.grpc_address());
        let (name, arguments, settings) = match self {
            Way::Direct => return Ok(None),
            Way::Haproxy => (
                "haproxy",
                &["-db", "-f"][..],
                format!(
                    "global\n maxconn 100\ndefaults\n mode tcp\n timeout connect 1m\n timeout client 10m\n timeout server 10m\n\
                     listen main\n bind {main}\n server a {to_main}\nlisten grpc\n bind {grpc}\n server a {to_grpc}\n"
                ),
            ),
            Way::Nginx => {
                let module = nginx_stream_module().await?;
                let paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
                    .map(|name| format!("{name}_temp_path {name};"));
                let settings = format!(
                    "load_module {}; daemon off; master_process off; pid pid; events {{}}\n\
                     http {{ access_log off; {} server {{ listen {main}; location / {{\n\
                     proxy_pass http://{to_main}; proxy_http_version 1.1; proxy_buffering off; }} }} }}\n\
                     stream {{ server {{ listen {grpc}; proxy_pass {to_grpc}; }} }}",
                    module.display(),
                    paths.concat()
                );
                ("nginx", &["-p", ".", "-e", "stderr", "-c"][..], settings)
            }
        };
        Daemon::start(name, arguments, &settings, grpc).await.map(Some)
    }
}

/// Waits until the listener of the program has exactly these instances.
async fn has_seen(program: &mut Program, instances: &[Instance]) -> Result<()> {
    let mut wanted = Vec::from_iter(instances.iter().map(Instance::address));
    wanted.sort();
    let began = Instant::now();
    loop {
        // Each language has its own brackets and quotes.
        let answer = program.must("seen orders").await?;
        let words = answer.split(|it: char| !it.is_ascii_digit() && !".:".contains(it));
        let mut seen = Vec::from_iter(words.filter(|word| !word.is_empty()));
        seen.sort_unstable();
        if seen == wanted {
            return Ok(());
        }
        let (n_seen, n_wanted) = (seen.len(), wanted.len());
        ensure!(
            began.elapsed() < ANSWER_WITHIN,
            "it has {n_seen} instances instead of {n_wanted}"
        );
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

async fn follow(command: &[String], gets: Gets, way: Way) -> Result<()> {
    // Without pushes over UDP, clients of 1.x read each list over HTTP.
    let cluster = Cluster::builder(1).flag("--udp-subscriptions", "0").start().await;
    let (node, block, service) = (cluster.node(0), Block::claim(1), Service::new("orders"));
    let proxy = way.start_proxy(block.place(0), node).await?;
    let server = proxy
        .as_ref()
        .map_or_else(|| node.address(), |_| block.place(0).address());
    let (provider, http) = (node.client().await?, node.http());
    let mut program = Program::start_at(command, &[server])?;
    program.must("connect orders public").await?;
    for (turn, n_instances) in TURNS.into_iter().enumerate() {
        let at = |port| Instance::at(&format!("10.9.{turn}.1"), port).meta("区域", "华东 😀");
        let instances = Vec::from_iter((1..=n_instances).map(at));
        let n_before = http.metric(COMPRESSED).await?;
        provider.batch(&service, &instances).await?;
        if turn == 0 {
            program.must("subscribe orders").await?;
        }
        // Python 1.x does not tell a listener of all instances that were there before it.
        if turn > 0 || !command.iter().any(|word| word.ends_with("http_login.py")) {
            let seen = has_seen(&mut program, &instances).await;
            seen.with_context(|| format!("{way:?}, turn {turn}"))?;
        }
        let n_now = http.metric(COMPRESSED).await?;
        let is_right = match gets {
            Gets::Gzip => n_instances < 10 || n_now > n_before,
            Gets::Plain => n_now == 0.0,
        };
        ensure!(
            is_right,
            "{way:?}, turn {turn}: {n_before} compressed lists before, {n_now} now"
        );
    }
    Ok(())
}

async fn follows_on_each_way(name: &'static str, gets: Gets) -> Result<()> {
    let command = tokio::task::spawn_blocking(move || command_of(&format!("{name}-login"))).await??;
    let each = [Way::Direct, Way::Haproxy, Way::Nginx].map(|way| Box::pin(follow(&command, gets, way)));
    futures_util::future::try_join_all(each).await.map(drop)
}

macro_rules! clients {
    ($($test:ident: $name:literal gets $gets:ident,)*) => {$(
        #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
        #[ignore = "run by scripts/test.sh interop"]
        async fn $test() -> Result<()> {
            follows_on_each_way($name, Gets::$gets).await
        }
    )*};
}

clients! {
    java_1_3_2_announces_gzip_and_gets_plain_lists: "java-1.3.2" gets Plain,
    java_1_4_1_announces_gzip_and_gets_plain_lists: "java-1.4.1" gets Plain,
    java_1_4_2_reads_gzip: "java-1.4.2" gets Gzip,
    java_1_4_7_reads_gzip: "java-1" gets Gzip,
    java_2_2_reads_gzip: "java-2.2" gets Gzip,
    java_2_5_reads_gzip: "java-2" gets Gzip,
    java_3_reads_gzip: "java-3" gets Gzip,
    python_1_gets_plain_lists: "python-http" gets Plain,
    python_2_reads_gzip: "python-2" gets Gzip,
    python_3_reads_gzip: "python-grpc" gets Gzip,
    go_gets_plain_lists: "go" gets Plain,
    go_with_the_import_reads_gzip: "go-gzip" gets Gzip,
    node_gets_plain_lists: "node" gets Plain,
    rust_gets_plain_lists: "rust" gets Plain,
}
