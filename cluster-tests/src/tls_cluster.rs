//! A cluster whose ports for clients have TLS with a private authority.

use anyhow::Result;

use crate::authority::Authority;
use crate::cluster::Cluster;
use crate::command_line::{Printed, rollcall};
use crate::node::{Node, READY_WITHIN};
use crate::wait::eventually;

/// The nodes and their authority. All nodes have the certificate `node`.
pub struct TlsCluster {
    /// The nodes.
    pub cluster: Cluster,
    /// The authority of their certificate.
    pub authority: Authority,
    flags: Vec<(String, String)>,
}

impl TlsCluster {
    /// Starts `n_nodes` nodes with further flags, and waits until `rollcall health` says that they serve.
    ///
    /// # Errors
    /// The certificate cannot be written.
    pub async fn start(n_nodes: usize, more: &[(&str, &str)]) -> Result<Self> {
        let authority = Authority::new()?;
        let own = authority.identity("node");
        let flags = [
            &[
                ("--tls-certificate", own.certificate.as_str()),
                ("--tls-key", &own.key),
            ],
            more,
        ]
        .concat();
        let builder = (0..n_nodes).fold(Cluster::builder(n_nodes), |builder, i| builder.hold_back(i));
        let cluster = flags
            .iter()
            .fold(builder, |builder, (name, value)| builder.flag(name, value))
            .launch();
        certify_and_start(&cluster, &authority)?;
        let flags = flags
            .into_iter()
            .map(|(name, value)| (name.into(), value.into()))
            .collect();
        let started = TlsCluster {
            cluster,
            authority,
            flags,
        };
        for i in 0..n_nodes {
            eventually("the node is healthy", READY_WITHIN, || async {
                started.command(i, &["health"]).await?.ok()
            })
            .await;
        }
        Ok(started)
    }

    /// A node, counted from 0.
    pub fn node(&self, i: usize) -> &Node {
        self.cluster.node(i)
    }

    /// Runs `rollcall` beside a node, with its settings.
    ///
    /// # Errors
    /// The program cannot be started.
    pub async fn command(&self, i: usize, arguments: &[&str]) -> Result<Printed> {
        let flags = self.flags.iter().flat_map(|(name, value)| [name.as_str(), value]);
        let all: Vec<_> = arguments.iter().copied().chain(flags).collect();
        rollcall(self.node(i), &all).await
    }
}

/// Issues the certificate `node` for the addresses of nodes that were held back, and starts them.
pub(crate) fn certify_and_start(cluster: &Cluster, authority: &Authority) -> Result<()> {
    let addresses: Vec<_> = cluster
        .nodes()
        .iter()
        .map(|node| node.http_address().ip())
        .collect();
    authority.issue("node", &addresses)?;
    cluster.nodes().iter().for_each(Node::start);
    Ok(())
}
