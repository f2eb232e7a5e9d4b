//! Why a request about namespaces, services, instances or overrides fails.

use rollcall_api_types::ApiError;
use rollcall_node::NodeError;

/// Why a request about namespaces, services, instances or overrides fails.
#[derive(Debug, thiserror::Error)]
pub enum NamingError {
    /// The request is wrong, or names something that does not exist.
    #[error(transparent)]
    Request(#[from] ApiError),
    /// The node refuses the write.
    #[error(transparent)]
    Node(#[from] NodeError),
}
