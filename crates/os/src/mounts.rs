//! Whether a directory outlasts its container. Only Linux tells; elsewhere each directory counts as lasting.

use std::fmt;
use std::path::{Path, PathBuf};

/// A place whose files go when a container is removed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EphemeralStorage {
    /// The writable layer of a container.
    ContainerLayer,
    /// A volume without a name, which the runtime has made for the `VOLUME` of an image.
    AnonymousVolume,
    /// An `emptyDir` of Kubernetes.
    EmptyDir,
    /// A file system in memory, such as an `emptyDir` with that medium.
    Memory,
}

impl fmt::Display for EphemeralStorage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::ContainerLayer => "the container's own layer",
            Self::AnonymousVolume => "an anonymous volume",
            Self::EmptyDir => "an emptyDir",
            Self::Memory => "a file system in memory",
        })
    }
}

/// The kind of ephemeral storage that has `dir`, or would have it once it is made. `None` if it lasts, or nobody knows. Blocks.
pub fn ephemeral_storage(dir: &Path) -> Option<EphemeralStorage> {
    let mountinfo = std::fs::read("/proc/self/mountinfo").ok()?;
    let dir = std::path::absolute(dir).ok()?;
    let existing = dir.ancestors().find_map(|path| path.canonicalize().ok())?;
    classify(&String::from_utf8_lossy(&mountinfo), &existing)
}

/// A line of `mountinfo`, as proc(5) describes it.
struct Mount<'a> {
    /// The mounted directory, within its file system.
    root: &'a str,
    point: PathBuf,
    file_system: &'a str,
}

impl<'a> Mount<'a> {
    fn read(line: &'a str) -> Option<Self> {
        let (before, after) = line.split_once(" - ")?;
        let mut fields = before.split(' ').skip(3);
        Some(Mount {
            root: fields.next()?,
            point: fields.next()?.replace("\\040", " ").into(),
            file_system: after.split(' ').next()?,
        })
    }
}

fn classify(mountinfo: &str, dir: &Path) -> Option<EphemeralStorage> {
    let above = mountinfo
        .lines()
        .filter_map(Mount::read)
        .filter(|it| dir.starts_with(&it.point));
    // Of several mounts at one point, the last one hides the others.
    let mount = above.max_by_key(|it| it.point.components().count())?;
    let is_id = |name: &str| name.len() == 64 && name.bytes().all(|byte| byte.is_ascii_hexdigit());
    let is_root = mount.point == Path::new("/");
    let names: Vec<&str> = mount.root.split('/').collect();
    match (mount.file_system, names.as_slice()) {
        ("tmpfs" | "ramfs", _) => Some(EphemeralStorage::Memory),
        ("overlay" | "aufs" | "fuse.fuse-overlayfs", _) if is_root => Some(EphemeralStorage::ContainerLayer),
        // The storage drivers btrfs and vfs.
        (_, [.., "subvolumes" | "dir", id]) if is_root && is_id(id) => Some(EphemeralStorage::ContainerLayer),
        _ if names.contains(&"kubernetes.io~empty-dir") => Some(EphemeralStorage::EmptyDir),
        // Docker and Podman; containerd below Kubernetes.
        (_, [.., id, "_data"] | [.., "containers", _, "volumes", id]) if is_id(id) => {
            Some(EphemeralStorage::AnonymousVolume)
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::EphemeralStorage::{AnonymousVolume, ContainerLayer, EmptyDir, Memory};
    use super::*;

    #[test]
    fn only_storage_that_goes_with_its_container_is_ephemeral() {
        let (id, data) = ("0f".repeat(32), "/home/nacos/data");
        let pod = "/var/lib/kubelet/pods/4f1c/volumes";
        for (root, point, file_system, expected) in [
            (
                "/srv/logs".into(),
                "/home/nacos/logs",
                "ext4",
                Some(ContainerLayer),
            ),
            (
                "/srv/other".into(),
                "/home/nacos/dat",
                "ext4",
                Some(ContainerLayer),
            ),
            (
                format!("/var/lib/docker/btrfs/subvolumes/{id}"),
                "/",
                "btrfs",
                Some(ContainerLayer),
            ),
            (
                format!("/var/lib/docker/volumes/{id}/_data"),
                data,
                "ext4",
                Some(AnonymousVolume),
            ),
            (
                format!("/io.containerd.grpc.v1.cri/containers/{id}/volumes/{id}"),
                data,
                "xfs",
                Some(AnonymousVolume),
            ),
            (
                format!("{pod}/kubernetes.io~empty-dir/data"),
                data,
                "ext4",
                Some(EmptyDir),
            ),
            ("/".into(), data, "tmpfs", Some(Memory)),
            (
                "/var/lib/docker/volumes/shop_data/_data".into(),
                data,
                "ext4",
                None,
            ),
            (
                "/opt/local-path-provisioner/pvc-1".into(),
                "/home/nacos",
                "ext4",
                None,
            ),
            ("/".into(), data, "nfs4", None),
            ("/".into(), "/", "ext4", None),
        ] {
            let mountinfo = format!(
                "1 0 0:50 / / rw - overlay overlay rw\n2 1 8:1 {root} {point} rw shared:1 - {file_system} /dev/sda1 rw\nbroken\n"
            );
            let found = classify(&mountinfo, Path::new("/home/nacos/data/rollcall"));
            assert_eq!(found, expected, "{root} at {point}");
        }
    }
}
