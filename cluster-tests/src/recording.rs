//! The files that `tests/cluster/released/record` has written with the program of each release.

use std::fs::{self, File};
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::{Context, Result};
use xxhash_rust::xxh3::xxh3_64;

use crate::cluster::{Cluster, ClusterBuilder};
use crate::node::Node;

/// The address of a node that was recorded alone.
pub const SINGLE_NODE: &str = "127.0.0.77:8848";
/// The addresses of the nodes of a recorded cluster.
const THREE_NODES: [u8; 3] = [81, 82, 83];

/// A file of a release, which is named by its commit.
pub fn recorded(release: &str, file: &str) -> PathBuf {
    let tests = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/released");
    tests.join(release).join(file)
}

/// Three stopped nodes with the data and the addresses of the cluster that was recorded in `folder`. Waits while another test
/// has these addresses.
///
/// # Errors
/// As [`unpack`].
pub fn stopped_cluster(folder: &Path, settings: ClusterBuilder) -> Result<Cluster> {
    let ips = THREE_NODES.map(|last| IpAddr::from(Ipv4Addr::new(127, 0, 0, last)));
    let cluster = (0..3).fold(settings.at(&ips), ClusterBuilder::hold_back).launch();
    for (node, ip) in cluster.nodes().iter().zip(ips) {
        unpack(&folder.join(format!("{ip}.zip")), node)?;
    }
    Ok(cluster)
}

/// Gives a stopped node the `data_dir` in a zip file, as if it had just been written.
///
/// # Errors
/// A file cannot be read or written.
pub fn unpack(data_dir: &Path, node: &Node) -> Result<()> {
    let [recorded_name, own_name] = [SINGLE_NODE, &node.address()].map(|address| address.replace(':', "_"));
    let now = u64::try_from(SystemTime::UNIX_EPOCH.elapsed()?.as_millis())?;
    let mut archive = zip::ZipArchive::new(File::open(data_dir)?)?;
    for index in 0..archive.len() {
        let mut entry = archive.by_index(index)?;
        let name = entry.enclosed_name().context("no name")?;
        let name = name.to_string_lossy().replace(&recorded_name, &own_name);
        let mut bytes = Vec::new();
        std::io::copy(&mut entry, &mut bytes)?;
        if name.starts_with("ephemeral-") {
            as_if_just_written(&mut bytes, name.ends_with(".changes"), now)?;
        } else if name.starts_with("sites/") && !name.ends_with(".cluster") {
            as_if_just_polled(&mut bytes, now);
        }
        let path = node.dir().join("data").join(name);
        fs::create_dir_all(path.parent().context("no folder")?)?;
        fs::write(path, bytes)?;
    }
    Ok(())
}

/// The saved lists of a site count for a day only. Their header has the time of the last poll, and its complement.
fn as_if_just_polled(file: &mut [u8], now: u64) {
    file[8..16].copy_from_slice(&now.to_le_bytes());
    file[16..24].copy_from_slice(&(!now).to_le_bytes());
}

/// A disk snapshot counts for ten minutes only, so its wall time is moved to the present. Both files must begin with the same
/// time. Each block of the changes has a time too.
fn as_if_just_written(file: &mut [u8], has_blocks: bool, now: u64) -> Result<()> {
    const HEAD: usize = 32;
    const VERSION: usize = 7;
    const BLOCK_HEAD: usize = 56;
    const RECORD_HEAD: usize = 12;
    let now = now.to_le_bytes();
    let renew = |head: &mut [u8], wall: usize| {
        head[wall..wall + 8].copy_from_slice(&now);
        let (covered, checksum) = head.split_at_mut(head.len() - 8);
        checksum.copy_from_slice(&xxh3_64(covered).to_le_bytes());
    };
    renew(&mut file[..HEAD], 8);
    let mut at = HEAD;
    let length_at =
        |file: &[u8], at: usize| anyhow::Ok(u32::from_le_bytes(file[at..at + 4].try_into()?) as usize);
    while has_blocks && at < file.len() {
        if file[VERSION] == 1 {
            renew(&mut file[at..at + BLOCK_HEAD], 0);
            at += BLOCK_HEAD;
        } else {
            // The first record of the block begins with the time.
            let length = length_at(file, at)?;
            let (head, record) = file[at..at + RECORD_HEAD + length].split_at_mut(RECORD_HEAD);
            record[..8].copy_from_slice(&now);
            head[4..].copy_from_slice(&xxh3_64(record).to_le_bytes());
        }
        loop {
            let length = length_at(file, at)?;
            at += RECORD_HEAD + length;
            if length == 0 {
                break;
            }
        }
    }
    Ok(())
}
