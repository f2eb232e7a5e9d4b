//! The session, the cluster, namespaces, users and their rights.

mod access_log;
mod audit;
mod cluster;
mod endpoints;
mod namespaces;
mod providers;
mod session;
mod users;

pub use self::access_log::*;
pub use self::audit::*;
pub use self::cluster::*;
pub use self::endpoints::*;
pub use self::namespaces::*;
pub use self::providers::*;
pub use self::session::*;
pub use self::users::*;
