//! Limits the CPU time of one node with a cgroup of version 1 or 2.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::node::Node;

/// The default period of the kernel and of Kubernetes.
const PERIOD_MICROS: f64 = 100_000.0;

/// A cgroup with one node. The drop removes it, and so ends the limit.
pub struct CpuQuota {
    group: PathBuf,
    /// The cgroup of this program, from which the node has come.
    former: PathBuf,
    pid: String,
}

impl CpuQuota {
    /// Moves the node into a cgroup with this quota.
    ///
    /// # Errors
    /// The node does not run, or the cgroup cannot be made. That needs root.
    pub fn limit(node: &Node, cores: f64) -> Result<Self> {
        let pid = node.pid().context("the node does not run")?.to_string();
        let is_v2 = Path::new("/sys/fs/cgroup/cgroup.controllers").exists();
        let root = Path::new(if is_v2 {
            "/sys/fs/cgroup"
        } else {
            "/sys/fs/cgroup/cpu"
        });
        let own = root.join(own_group(if is_v2 { "" } else { "cpu" })?);
        let quota = CpuQuota {
            // `scripts/chaos.sh` removes groups of this name after an interruption.
            group: root.join(format!("rollcall-chaos-{}-{pid}", std::process::id())),
            // A container may see its own group as the root.
            former: if own.exists() { own } else { root.to_owned() },
            pid,
        };
        let limit = quota
            .group
            .join(if is_v2 { "cpu.max" } else { "cpu.cfs_quota_us" });
        fs::create_dir(&quota.group)
            .and_then(|()| fs::write(&limit, format!("{:.0}", cores * PERIOD_MICROS)))
            .and_then(|()| fs::write(quota.group.join("cgroup.procs"), &quota.pid))
            .with_context(|| {
                format!(
                    "cannot use {}; a flood needs root and the controller cpu",
                    limit.display()
                )
            })?;
        Ok(quota)
    }
}

impl Drop for CpuQuota {
    fn drop(&mut self) {
        let members = fs::read_to_string(self.group.join("cgroup.procs")).unwrap_or_default();
        if members.lines().any(|pid| pid == self.pid) {
            let _ = fs::write(self.former.join("cgroup.procs"), &self.pid);
        }
        let _ = fs::remove_dir(&self.group);
    }
}

/// The relative path of this program's cgroup for a controller. Version 2 has the empty name.
fn own_group(controller: &str) -> Result<String> {
    let groups = fs::read_to_string("/proc/self/cgroup")?;
    let path = groups.lines().find_map(|line| {
        let (controllers, path) = line.split_once(':')?.1.split_once(":/")?;
        controllers
            .split(',')
            .any(|name| name == controller)
            .then_some(path)
    });
    Ok(path.unwrap_or_default().to_owned())
}
