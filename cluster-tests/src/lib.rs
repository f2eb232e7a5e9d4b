//! Starts real Rollcall processes for integration tests, in this project and in others.
//!
//! ```no_run
//! use cluster_tests::{Cluster, Instance, Service};
//!
//! # async fn example() -> anyhow::Result<()> {
//! let cluster = Cluster::start(3).await;
//! let orders = Service::new("orders");
//! let provider = cluster.node(0).client().await?;
//! provider.register(&orders, &Instance::at("10.0.0.1", 8080)).await?;
//! cluster.eventually_listed(&orders, &["10.0.0.1:8080"]).await;
//! cluster.node(0).kill();
//! # Ok(())
//! # }
//! ```
//!
//! Each [`Cluster`] has its own loopback addresses, so any number of clusters run side by side. The nodes end with
//! their cluster, also when the test process is killed. A test that panics prints the last lines of every node's log.
//!
//! | module | what it has |
//! |---|---|
//! | [`cluster`], [`shared_cluster`] | a set of nodes; a cluster that several tests share |
//! | [`node`], [`binary`] | one node as a child process; the path of its program |
//! | [`earlier_release`], [`recording`] | the program of the previous release; what each release has stored |
//! | [`java_applications`] | the class paths of the applications in `ecosystem/` |
//! | [`ports`], [`reaper`] | addresses of a cluster; clean-up after a test process has ended |
//! | [`authority`], [`tls_cluster`] | certificates of a private authority; a cluster with TLS |
//! | [`faulty_disk`], [`wall_clock`] | a disk that can hang or be full; a wall clock that can be set |
//! | [`link_proxy`] | a proxy between two members or sites that can delay, limit, cut, pause and refuse connections |
//! | [`isolation`], [`network`] | machines in network namespaces; cuts between them |
//! | [`two_sites`] | two clusters that read each other over a slow link |
//! | [`client_program`] | an official SDK as a child process |
//! | [`flood`], [`cpu_quota`] | more queries than a node with little CPU time can serve |
//! | [`connection`], [`client`], [`sdk`] | gRPC: a connection, a client on it, a client that reconnects as SDKs do |
//! | [`gzip`] | gRPC calls that announce gzip; a strict decoder |
//! | [`applications`] | what applications with each official SDK would hold after the same pushes |
//! | [`address_server`] | an HTTP server that gives nodes the member list |
//! | [`configuration_listener`] | gRPC: a client that always has the newest text of its configurations |
//! | [`command_line`] | commands of `rollcall` beside a node |
//! | [`http`], [`beating_instance`] | HTTP v1: a client; an instance that beats until it is dropped |
//! | [`skills`] | zip files of skills, and their uploads |
//! | [`http2_frames`] | HTTP/2 without a library |
//! | [`udp`] | UDP: a 1.x client that polls, receives pushes and acknowledges them |
//! | [`model`] | services, instances and lists in the form that clients use |
//! | [`mod@attack`] | what an attack on a node costs other callers, and how much memory it takes |
//! | [`latency_probe`], [`times`] | a client that measures response times; statistics of times |
//! | [`list_watch`] | polls lists and counts answers in which a living instance is missing |
//! | [`replicas`] | waits until the nodes have compared their stores |
//! | [`users`], [`short_tokens`] | logins, users and tokens; a cluster whose tokens end soon |
//! | [`wait`], [`speed`] | waits for a condition with a deadline; whether deadlines judge the speed |

pub mod address_server;
pub mod applications;
pub mod attack;
pub mod authority;
pub mod beating_instance;
pub mod binary;
pub mod client;
pub mod client_program;
pub mod cluster;
pub mod command_line;
pub mod configuration_listener;
pub mod connection;
pub mod cpu_quota;
pub mod daemon;
pub mod earlier_release;
pub mod faulty_disk;
pub mod flood;
pub mod gzip;
pub mod http;
pub mod http2_frames;
pub mod identity_providers;
pub mod isolation;
pub mod java_applications;
pub mod latency_probe;
pub mod link_proxy;
pub mod list_watch;
pub mod model;
pub mod network;
pub mod node;
pub mod ports;
mod preload;
pub mod reaper;
pub mod recording;
pub mod replicas;
pub mod sdk;
pub mod shared_cluster;
pub mod short_tokens;
pub mod skills;
pub mod speed;
pub mod times;
pub mod tls_cluster;
pub mod two_sites;
pub mod udp;
pub mod users;
pub mod wait;
pub mod wall_clock;

pub use address_server::AddressServer;
pub use attack::attack;
pub use beating_instance::BeatingInstance;
pub use client::{Acks, Client, ClientOptions, Push};
pub use cluster::{Cluster, ClusterBuilder};
pub use configuration_listener::ConfigurationListener;
pub use connection::{Answer, Connection};
pub use faulty_disk::FaultyDisk;
pub use http::{Http, Reply};
pub use latency_probe::LatencyProbe;
pub use link_proxy::{LinkState, Links};
pub use list_watch::Watch;
pub use model::{Instance, List, Service, unique};
pub use node::Node;
pub use sdk::SdkClient;
pub use shared_cluster::SharedCluster;
pub use times::Times;
pub use wait::{always, eventually};
