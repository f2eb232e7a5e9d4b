//! The default sizes of the Helm chart, read from the manifest that it renders.

use anyhow::{Context, Result};
use cluster_tests::ClusterBuilder;

const MANIFEST: &str = include_str!("../../../../deploy/kubernetes/rollcall.yaml");

fn number_between(start: &str, end: &str) -> Result<u64> {
    let mut lines = MANIFEST.lines();
    let found = lines.find_map(|line| line.trim().strip_prefix(start)?.strip_suffix(end));
    Ok(found.with_context(|| format!("no {start}"))?.parse()?)
}

/// The bytes that ext4 leaves of the volume: 957 MiB of a GiB.
pub(super) fn volume() -> Result<u64> {
    Ok((number_between("storage: ", "Gi")? * 957) << 20)
}

/// The default `memory_limit` in the container, in bytes.
pub(super) fn memory_limit() -> Result<u64> {
    Ok((number_between("memory: ", "Mi")? << 20) / 4 * 3)
}

/// Sets the memory limit, and the sizes on disk divided by `divisor`.
pub(super) fn with_sizes(mut builder: ClusterBuilder, divisor: u32) -> Result<ClusterBuilder> {
    for name in ["audit", "events", "history"] {
        let size = number_between(&format!("{name}_size = \""), "MiB\"")?.div_ceil(divisor.into());
        builder = builder.flag(&format!("--{name}-size"), &format!("{size}MiB"));
    }
    Ok(builder.flag("--memory-limit", &format!("{}MiB", memory_limit()? >> 20)))
}
