//! Runs a test again in a network of its own, which has its own name server setting. Needs root.
//!
//! The test has the address 10.77.0.53 there, where the machines expect their name server.

use anyhow::{Context, Result};
use tokio::process::Command;

use crate::binary;

/// The four machines, for [`Namespaces::read`](crate::network::Namespaces::read).
pub const MACHINES: &str = "machine=10.77.0";

/// Makes four machines on a bridge that leads nowhere else, and runs its arguments.
const NETWORK: &str = r#"
mount -t tmpfs none /run
echo 'nameserver 10.77.0.53' >/run/resolv.conf
echo 'hosts: dns' >/run/nsswitch.conf
resolver=$(readlink -m /etc/resolv.conf)
case $resolver in /run/*) mkdir -p "${resolver%/*}" && touch "$resolver" ;; esac
mount --bind /run/resolv.conf /etc/resolv.conf
mount --bind /run/nsswitch.conf /etc/nsswitch.conf
ip link set lo up
ip link add switch up type bridge
ip address add 10.77.0.53/24 dev switch
for n in 0 1 2 3; do
  ip netns add machine-$n
  ip link add port-$n up master switch type veth peer name eth0 netns machine-$n
  ip -n machine-$n address add 10.77.0.$((n + 1))/24 dev eth0
  ip -n machine-$n address add 2001:db8::$((n + 1))/64 dev eth0 nodad
  ip -n machine-$n link set eth0 up
  ip -n machine-$n link set lo up
done
exec "$@"
"#;

/// A command that runs the present, ignored test inside the network. All that the test starts ends with it.
///
/// # Errors
/// This is not the thread of a test.
pub fn rerun() -> Result<Command> {
    let thread = std::thread::current();
    let test = thread.name().filter(|name| name.contains("::"));
    let mut command = Command::new("unshare");
    command
        .args([
            "--net",
            "--mount",
            "--pid",
            "--fork",
            "--kill-child",
            "--mount-proc",
        ])
        .args(["sh", "-ec", NETWORK, "sh"])
        .arg(std::env::current_exe()?)
        .args(["--ignored", "--nocapture", "--exact"])
        .arg(test.context("the test has no name")?)
        .env("ROLLCALL_BIN", binary::rollcall());
    Ok(command)
}
