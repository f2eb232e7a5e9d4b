//! Finds the credentials in an HTTP request. `Door::admit` decides what their owner may do.

use std::net::IpAddr;
use std::sync::Arc;

use http::request::Parts;
use rollcall_node::rights::Identity;

use crate::client_connection::Transport;
use crate::executor::Executor;
use crate::http::params::Params;
use crate::peer::signed_requests::PROOF;
use crate::users::credentials::{self, Credentials, NAMES};

/// The paths that members ask each other. The proof of a member opens no other path.
const FOR_MEMBERS: [&str; 5] = [
    "/rollcall/audit",
    "/rollcall/configurationListeners",
    "/rollcall/digests",
    "/rollcall/evenOut",
    "/rollcall/subscribers",
];

/// Who has sent a request. Without `takes_password`, name and password do not count: calls about users have parameters with
/// the same names.
pub async fn identify(
    exec: &Executor,
    parts: &Parts,
    params: Option<&Params>,
    from: IpAddr,
    takes_password: bool,
) -> Identity {
    let header = |name| parts.headers.get(name).and_then(|value| value.to_str().ok());
    if let (Some(proof), Some(peers)) = (header(PROOF), exec.peers()) {
        let (path, query) = (parts.uri.path(), parts.uri.query().unwrap_or_default());
        if FOR_MEMBERS.contains(&path) && peers.is_signed(proof, &format!("{} {path}?{query}", parts.method))
        {
            return Identity::Member;
        }
    }
    let shown = Credentials::read(NAMES.map(|name| header(name).or_else(|| params?.exact(name))));
    let shown = shown.filter(|shown| takes_password || !matches!(shown, Credentials::Password(..)));
    let shown = shown.or_else(|| Credentials::of_connection(parts.extensions.get::<Arc<Transport>>()?));
    credentials::identify(exec, shown, from).await
}
