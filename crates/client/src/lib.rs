//! Service discovery and configuration for Rust services, with Rollcall or Nacos as the server.
//!
//! ```no_run
//! use rollcall_client::{Client, Instance};
//!
//! # #[derive(serde::Deserialize)] struct Limits { per_second: u32 }
//! # #[tokio::main] async fn main() -> rollcall_client::Result<()> {
//! let client = Client::new("10.0.0.1:8848,10.0.0.2:8848")?;
//!
//! // Registered until the guard is ended or dropped.
//! let registration = client.register("shop", Instance::new(client.local_ip().await?, 8080)).await?;
//!
//! let orders = client.watch("orders").await?;
//! if let Some(instance) = orders.choose() {
//!     println!("calling {}", instance.address());
//! }
//!
//! let limits = client.watch_config_as::<Limits>("limits.json").await?;
//! println!("{} requests a second", limits.latest().per_second);
//!
//! registration.end().await
//! # }
//! ```
//!
//! The client runs on the caller's Tokio runtime. It reconnects, fails over, and redoes its registrations and
//! subscriptions by itself. Meanwhile watches keep their values. With a snapshot folder an application also starts while
//! no server responds, and the files in a failover folder override the server:
//!
//! ```
//! use rollcall_client::{Client, Origin};
//!
//! # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let scratch = tempfile::tempdir()?;
//! # let folder = scratch.path();
//! # let silent = std::net::TcpListener::bind("127.0.0.1:0")?;
//! # let server = silent.local_addr()?;
//! std::fs::create_dir_all(folder.join("public/services"))?;
//! let list = r#"{"hosts": [{"ip": "10.0.0.7", "port": 8080}]}"#;
//! std::fs::write(folder.join("public/services/DEFAULT_GROUP@@orders.json"), list)?;
//!
//! let client = Client::builder(server).failover_dir(folder)
//! #   .grpc_port_offset(0)
//!     .build()?;
//! let orders = client.watch("orders").await?;
//! assert_eq!(orders.latest().origin(), Origin::Failover);
//! assert_eq!(orders.choose().map(|instance| instance.port()), Some(8080));
//! # Ok(()) }
//! ```
//!
//! | feature | adds |
//! | --- | --- |
//! | `tonic` | `BalancedChannel`, for generated gRPC clients |
//! | `reqwest` | `Resolver`, for URLs such as `http://orders/path` |
//! | `tower` | `InstanceDiscover`, for the balancers of tower |
//! | `toml`, `yaml` | these formats in [`Client::watch_config_as`] |
//!
//! The client logs through `tracing`, with targets below `rollcall_client`.
//!
//! # Coming from `nacos-sdk`
//!
//! | `nacos-sdk` | `rollcall-client` |
//! | --- | --- |
//! | `ClientProps`, `NamingServiceBuilder`, `ConfigServiceBuilder` | one `Client::builder(servers)` |
//! | `auth_username`, `auth_password`, `enable_auth_plugin_http` | `login(user, password)` |
//! | `register_instance`, `batch_register_instance` | `register`, `register_all`. **Keep the guard**, or `detach()` it |
//! | `deregister_instance` | `guard.end()`, or drop the guard |
//! | `get_all_instances` | `instances`, or `watch.latest()` |
//! | `select_instances` | `list.select(&filter)` |
//! | `select_one_healthy_instance` | `watch.choose()`, `watch.choose_with(&filter)` |
//! | `subscribe` with a listener, `unsubscribe` | `watch` and its stream; drop the watch |
//! | `get_service_list` | `services` |
//! | `get_config` | `config`. A missing configuration is `None` |
//! | `publish_config`, `publish_config_cas` | `publish_config`, with `Publication::if_md5` |
//! | `add_listener`, `remove_listener` | `watch_config`, which also tells of the first content and of a removal; drop the watch |
//! | `naming_push_empty_protection(true)` | `EmptyProtection::Always` |
//! | the group as an argument | `"GROUP@@name"`, or `ServiceName::new(group, name)` |

mod builder;
mod client;
mod config_watch;
#[doc(hidden)]
pub mod direct;
mod disk;
mod driver;
mod error;
mod handle;
mod integrations;
#[doc(hidden)]
pub mod machine;
mod model;
mod registration;
mod saved_file;
mod servers;
mod service_watch;
mod slot;
mod tls;
mod transport;
mod wire;

pub use crate::builder::ClientBuilder;
pub use crate::client::Client;
pub use crate::config_watch::{ConfigWatch, TypedWatch};
pub use crate::error::{Error, Result};
#[cfg(feature = "tonic")]
pub use crate::integrations::channel::BalancedChannel;
#[cfg(feature = "tower")]
pub use crate::integrations::discover::InstanceDiscover;
#[cfg(feature = "reqwest")]
pub use crate::integrations::resolver::Resolver;
pub use crate::model::config::{Config, Publication};
pub use crate::model::instance::Instance;
pub use crate::model::list::{Filter, InstanceList, ServicePage};
pub use crate::model::names::{ConfigName, DEFAULT_GROUP, ServiceName};
pub use crate::model::status::{ConnectionState, Counters, EmptyProtection, Origin, Status, Transport};
pub use crate::registration::Registration;
pub use crate::servers::Servers;
pub use crate::service_watch::{ChosenInstance, ListChange, ServiceWatch};
pub use crate::tls::Tls;
