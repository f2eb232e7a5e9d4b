//! Two sites with a link that can be cut.

use anyhow::Result;
use cluster_tests::link_proxy::Proxy;
use cluster_tests::{ClusterBuilder, LinkState};

use super::site::{AT_EAST, AT_WEST, Site, quick, reading};

/// East borrows from west, where `orders` has the instance [`AT_WEST`].
pub(super) struct Pair {
    pub(super) east: Site,
    pub(super) west: Site,
    pub(super) link: Proxy,
}

impl Pair {
    /// Two single nodes.
    pub(super) async fn start() -> Result<Self> {
        Self::of(quick(1), quick(1)).await
    }

    pub(super) async fn of(east: ClusterBuilder, west: ClusterBuilder) -> Result<Self> {
        let (east, west) = tokio::try_join!(Box::pin(Site::start(east)), Box::pin(Site::start(west)))?;
        let link = Proxy::before(west.node().http_address())?;
        west.register("orders", AT_WEST).await?;
        west.sends().await;
        east.borrow_from("west", reading(&url_of(&link))).await?;
        east.lists("orders", &[AT_WEST]).await;
        Ok(Pair { east, west, link })
    }

    /// Lets west borrow from east too, where `orders` has the instance [`AT_EAST`].
    pub(super) async fn mutual(self) -> Result<Self> {
        self.east.register("orders", AT_EAST).await?;
        self.west.borrow_from("east", self.east.read_at(&[0])).await?;
        Ok(self)
    }

    /// Lets east save its lists, and keeps it from getting new ones.
    pub(super) async fn stop_east_and_cut(&self) {
        self.east.stop().await;
        self.link.set(LinkState::Cut);
    }
}

pub(super) fn url_of(link: &Proxy) -> String {
    format!("http://{}", link.address())
}
