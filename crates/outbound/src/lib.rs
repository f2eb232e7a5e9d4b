//! HTTP requests that this program sends: to nodes, to an address server, to other sites, and to the receivers of webhooks.

mod address_order;
pub mod address_server;
pub mod ask_members;
pub mod compare_members;
pub mod connect;
mod error;
mod former_names;
pub mod http_client;
pub mod nacos;
pub mod site_client;
pub mod trusted_authorities;
pub mod webhook_client;

pub use error::RequestError;
pub use rollcall_net::resolver::addresses_of;
