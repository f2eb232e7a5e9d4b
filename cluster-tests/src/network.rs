//! Drops packets between nodes in network namespaces. `scripts/chaos.sh` or [`crate::isolation`] creates them.
//!
//! A wrong neighbour entry drops the packets: the sender uses a hardware address that does not exist. So the cut is
//! silent and in one direction only, and packets of the load still pass, because they come from another address.

use std::net::{IpAddr, Ipv4Addr};
use std::process::Command;

use anyhow::{Context, Result, ensure};

/// A hardware address that no interface has.
const NOBODY: &str = "02:00:00:00:00:fe";
/// The interface in each namespace.
const DEVICE: &str = "eth0";

/// The network namespaces of the nodes.
#[derive(Clone, Debug)]
pub struct Namespaces {
    nodes: Vec<(String, IpAddr)>,
}

impl Namespaces {
    /// Reads `NAME=A.B.C`: node i is in the namespace `NAME-i` and has the address `A.B.C.(i + 1)` there.
    ///
    /// # Errors
    /// The text has another form.
    pub fn read(text: &str, n_nodes: u8) -> Result<Self> {
        let (name, network) = text.split_once('=').context("namespaces are NAME=A.B.C")?;
        let nodes = (0..n_nodes).map(|i| {
            let ip: Ipv4Addr = format!("{network}.{}", i + 1).parse()?;
            Ok((format!("{name}-{i}"), ip.into()))
        });
        let nodes = nodes.collect::<Result<_>>()?;
        Ok(Namespaces { nodes })
    }

    /// Name and address of each namespace.
    pub fn all(&self) -> &[(String, IpAddr)] {
        &self.nodes
    }

    /// Drops all packets from one node to another.
    ///
    /// # Errors
    /// The system refuses the change.
    pub fn cut(&self, from: usize, to: usize) -> Result<()> {
        self.cut_from(from, self.nodes[to].1)
    }

    /// Lets the packets pass again.
    ///
    /// # Errors
    /// The system refuses the change.
    pub fn heal(&self, from: usize, to: usize) -> Result<()> {
        self.heal_from(from, self.nodes[to].1)
    }

    /// Drops all packets from a node to another address of its network.
    ///
    /// # Errors
    /// The system refuses the change.
    pub fn cut_from(&self, from: usize, to: IpAddr) -> Result<()> {
        self.neighbour(from, to, &["replace"], &["lladdr", NOBODY, "nud", "permanent"])
    }

    /// Ends [`Self::cut_from`].
    ///
    /// # Errors
    /// The system refuses the change.
    pub fn heal_from(&self, from: usize, to: IpAddr) -> Result<()> {
        self.neighbour(from, to, &["del"], &[])
    }

    fn neighbour(&self, from: usize, to: IpAddr, verb: &[&str], what: &[&str]) -> Result<()> {
        let (namespace, _) = &self.nodes[from];
        let address = to.to_string();
        let mut command = Command::new("ip");
        command
            .args(["-n", namespace, "neigh"])
            .args(verb)
            .args([&address, "dev", DEVICE]);
        run(command.args(what))
    }

    /// Drops the packets between a node and all others that have more than `n_bytes`. The receiver drops them, so the sender gets
    /// no error.
    ///
    /// # Errors
    /// The system refuses the change.
    pub fn drop_around(&self, node: usize, n_bytes: usize) -> Result<()> {
        let others = (0..self.nodes.len()).filter(|other| *other != node);
        for (from, to) in others.flat_map(|other| [(node, other), (other, node)]) {
            let rule = format!("ip saddr {} meta length > {n_bytes} drop", self.nodes[from].1);
            self.nft(
                to,
                &format!(
                    "table ip chaos {{ chain input {{ type filter hook input priority 0; {rule}; }}; }}"
                ),
            )?;
        }
        Ok(())
    }

    /// Ends [`Self::drop_around`], if it is in effect.
    ///
    /// # Errors
    /// The system refuses the change.
    pub fn stop_dropping(&self) -> Result<()> {
        (0..self.nodes.len()).try_for_each(|node| self.nft(node, "add table ip chaos; delete table ip chaos"))
    }

    fn nft(&self, node: usize, script: &str) -> Result<()> {
        run(Command::new("ip").args(["netns", "exec", &self.nodes[node].0, "nft", script]))
    }
}

fn run(command: &mut Command) -> Result<()> {
    let output = command.output()?;
    ensure!(
        output.status.success(),
        "{command:?}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn namespaces_are_read() -> Result<()> {
        let found = Namespaces::read("chaos=10.1.2", 2)?;
        let wanted = [
            ("chaos-0".to_owned(), [10, 1, 2, 1]),
            ("chaos-1".to_owned(), [10, 1, 2, 2]),
        ];
        let wanted: Vec<(String, IpAddr)> = wanted.map(|(name, ip)| (name, IpAddr::from(ip))).into();
        assert_eq!(found.all(), wanted);
        assert!(Namespaces::read("10.1.2", 2).is_err() && Namespaces::read("chaos=10.1", 2).is_err());
        Ok(())
    }
}
