//! How the client finds the addresses of a server's host name.

use std::io;
use std::net::SocketAddr;
use std::task::{Context, Poll};
use std::vec::IntoIter;

use futures_util::TryFutureExt;
use futures_util::future::BoxFuture;
use hyper_util::client::legacy::connect::dns::Name;
use tower::Service;

pub(crate) type LookupFn = fn(&str) -> BoxFuture<'static, io::Result<Vec<SocketAddr>>>;

/// The application's lookup, or by default the system's.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HostLookup(pub(crate) LookupFn);

impl Default for HostLookup {
    fn default() -> Self {
        HostLookup(|host| Box::pin(tokio::net::lookup_host((host.to_owned(), 0)).map_ok(Vec::from_iter)))
    }
}

impl Service<Name> for HostLookup {
    type Response = IntoIter<SocketAddr>;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<Self::Response>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, name: Name) -> Self::Future {
        Box::pin(self.0(name.as_str()).map_ok(Vec::into_iter))
    }
}
