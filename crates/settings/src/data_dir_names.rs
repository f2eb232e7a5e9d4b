//! Names the files of a node in the data directory.
//!
//! Addresses change: a container gets a new one at each start. So a name has only the main port, by which nodes on one
//! machine that share a directory differ. Nodes on loopback addresses may have the same port, and their addresses never
//! change, so their names have the address too.

use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

use rollcall_core::model::host_port;
use smol_str::SmolStr;

/// What stands around the node's part in the name of a file.
#[derive(Clone, Copy)]
struct NamePattern {
    start: &'static str,
    end: &'static str,
}

/// The file with operator data.
const OPERATOR_DATA: NamePattern = NamePattern {
    start: "operator-",
    end: ".redb",
};
/// The file with the disk snapshot of ephemeral instances.
const EPHEMERAL_COPY: NamePattern = NamePattern {
    start: "ephemeral-",
    end: ".copy",
};
/// The folder of the replicated store.
const REPLICATED_STORE: NamePattern = NamePattern {
    start: "store-",
    end: "",
};

/// Data that no member reads.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StrangeData {
    /// A file or a folder.
    pub path: PathBuf,
    /// The name under which this node would read the data.
    pub own: PathBuf,
}

/// The names of the files of one node.
pub struct FileNames<'a> {
    dir: &'a Path,
    /// The main port, and the address that the port is bound to.
    bound: SocketAddr,
    /// The advertised address, after which the first release named its files.
    advertised: Option<&'a str>,
}

impl<'a> FileNames<'a> {
    /// The files in `dir` of the node whose main port is bound to `bound`.
    pub fn new(dir: &'a Path, bound: SocketAddr) -> Self {
        FileNames {
            dir,
            bound,
            advertised: None,
        }
    }

    /// Also finds the files that the first release has written under this advertised address.
    pub fn advertised_as(self, address: &'a str) -> Self {
        FileNames {
            advertised: Some(address),
            ..self
        }
    }

    /// The file with operator data.
    pub fn operator_data(&self) -> PathBuf {
        self.path(OPERATOR_DATA)
    }

    /// The file with the disk snapshot of ephemeral instances.
    pub fn ephemeral_copy(&self) -> PathBuf {
        self.path(EPHEMERAL_COPY)
    }

    /// The folder of the replicated store.
    pub fn replicated_store(&self) -> PathBuf {
        self.path(REPLICATED_STORE)
    }

    /// The directory of the saved lists of other sites.
    pub fn site_lists(&self) -> PathBuf {
        self.dir
            .join("sites")
            .join(part_of_name(self.bound.ip(), self.bound.port()))
    }

    /// The folder of the audit log.
    pub fn audit_log(&self) -> PathBuf {
        self.path(NamePattern {
            start: "audit-",
            end: "",
        })
    }

    /// The file of the sessions that were signed out.
    pub fn sign_outs(&self) -> PathBuf {
        self.path(NamePattern {
            start: "signed-out-",
            end: ".json",
        })
    }

    /// The folder of the event journal.
    pub fn event_journal(&self) -> PathBuf {
        self.path(NamePattern {
            start: "events-",
            end: "",
        })
    }

    fn path(&self, kind: NamePattern) -> PathBuf {
        let NamePattern { start, end } = kind;
        let name = part_of_name(self.bound.ip(), self.bound.port());
        let path = self.dir.join(format!("{start}{name}{end}"));
        let advertised = self.advertised.map(|address| address.replace([':', '/'], "_"));
        let advertised = advertised.map(|name| self.dir.join(format!("{start}{name}{end}")));
        if let Some(found) = [&path].into_iter().chain(&advertised).find(|file| file.exists()) {
            return found.clone();
        }
        if self.bound.ip().is_loopback() {
            return path;
        }
        // The node had another address when its files were named. The newest file is that of the last start.
        let port = format!("_{}", self.bound.port());
        let former = names(self.dir, kind).filter(|name| name.ends_with(&port));
        let former = former.map(|name| self.dir.join(format!("{start}{name}{end}")));
        let changed = |file: &PathBuf| file.metadata().and_then(|file| file.modified()).ok();
        former.max_by_key(changed).unwrap_or(path)
    }

    /// Operator data and replicated stores that neither this node nor one of these members reads.
    pub fn strange_data(&self, members: &[SmolStr]) -> Vec<StrangeData> {
        let is_read = |name: &str| members.iter().any(|member| self.may_read(member, name));
        let mut strange = Vec::new();
        for kind in [OPERATOR_DATA, REPLICATED_STORE] {
            let own = self.path(kind);
            for name in names(self.dir, kind).filter(|name| !is_read(name)) {
                let path = self.dir.join(format!("{}{name}{}", kind.start, kind.end));
                if path != own {
                    let own = own.clone();
                    strange.push(StrangeData { path, own });
                }
            }
        }
        strange.sort_by(|one, other| one.path.cmp(&other.path));
        strange
    }

    /// The folders of all stores but that of this node, each with the file of operator data that belongs to it.
    pub(crate) fn other_stores(&self) -> Vec<(PathBuf, PathBuf)> {
        let path = |kind: NamePattern, name: &str| self.dir.join(format!("{}{name}{}", kind.start, kind.end));
        let all = names(self.dir, REPLICATED_STORE)
            .map(|name| (path(REPLICATED_STORE, &name), path(OPERATOR_DATA, &name)));
        let mut others: Vec<_> = all
            .filter(|(store, _)| *store != self.replicated_store())
            .collect();
        others.sort();
        others
    }

    /// True when this part of a name may be that of `member`. It comes from the member's `bind`, which the address does not
    /// tell, so the port decides. With the port of this node, the files may be its own from an earlier address.
    fn may_read(&self, member: &str, name: &str) -> bool {
        let Some((host, port)) = host_port::split(member) else {
            return false;
        };
        if port.parse::<u16>() != Ok(self.bound.port()) {
            return name.rsplit('_').next() == Some(port);
        }
        let ip = host.parse().unwrap_or(IpAddr::from([0; 4])); // A name counts as an address that others reach.
        name == part_of_name(ip, self.bound.port())
    }
}

/// The part of the names that belongs to the node.
fn part_of_name(ip: IpAddr, port: u16) -> String {
    match ip.is_loopback() {
        true => SocketAddr::new(ip, port).to_string().replace(':', "_"),
        false => port.to_string(),
    }
}

/// The parts of the names of a kind that belong to nodes. Leaves out what has another ending, such as files that somebody
/// has moved out of the way.
fn names(dir: &Path, kind: NamePattern) -> impl Iterator<Item = String> {
    let NamePattern { start, end } = kind;
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    entries.filter_map(move |entry| {
        let name = entry.file_name().into_string().ok()?;
        let name = name.strip_prefix(start)?.strip_suffix(end)?;
        let port = name.rsplit('_').next()?;
        port.parse::<u16>().is_ok().then(|| name.to_owned())
    })
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, SystemTime};

    use super::*;

    fn operator_data(dir: &Path, bound: &str) -> String {
        let path = FileNames::new(dir, bound.parse().unwrap()).operator_data();
        path.file_name().unwrap().to_string_lossy().into_owned()
    }

    #[test]
    fn a_node_finds_files_that_are_named_after_its_advertised_address() {
        for (bound, advertised, name) in [
            ("127.0.0.1:8848", "localhost:8848", "operator-localhost_8848.redb"),
            ("0.0.0.0:8848", "gateway:30848", "operator-gateway_30848.redb"),
        ] {
            let dir = tempfile::tempdir().unwrap();
            std::fs::write(dir.path().join(name), "").unwrap();
            let names = FileNames::new(dir.path(), bound.parse().unwrap()).advertised_as(advertised);
            assert_eq!(names.operator_data(), dir.path().join(name));
            assert_eq!(names.strange_data(&[]), []);
        }
    }

    #[test]
    fn a_node_finds_its_files_at_any_address() {
        let dir = tempfile::tempdir().unwrap();
        for (bound, name) in [
            ("0.0.0.0:8848", "operator-8848.redb"),
            ("10.0.0.7:8848", "operator-8848.redb"),
            ("[::]:8858", "operator-8858.redb"),
            ("127.0.0.1:8848", "operator-127.0.0.1_8848.redb"),
            ("127.0.0.2:8848", "operator-127.0.0.2_8848.redb"),
        ] {
            assert_eq!(operator_data(dir.path(), bound), name, "{bound}");
        }
    }

    #[test]
    fn files_that_an_earlier_build_named_after_an_address_are_used() {
        let dir = tempfile::tempdir().unwrap();
        let write = |name: &str, age: u64| {
            let file = std::fs::File::create(dir.path().join(name)).unwrap();
            file.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(1_000_000 - age))
                .unwrap();
        };
        write("operator-172.18.0.2_8848.redb", 2);
        write("operator-172.18.0.3_8848.redb", 1);
        write("operator-172.18.0.3_8858.redb", 0);
        write("ephemeral-172.18.0.3_8848.copy", 0);
        assert_eq!(
            operator_data(dir.path(), "0.0.0.0:8848"),
            "operator-172.18.0.3_8848.redb"
        );
        assert_eq!(
            operator_data(dir.path(), "127.0.0.1:8848"),
            "operator-127.0.0.1_8848.redb"
        );
        std::fs::create_dir(dir.path().join("store-127.0.0.1_8848")).unwrap();
        let names = FileNames::new(dir.path(), "0.0.0.0:8848".parse().unwrap());
        assert!(names.replicated_store().ends_with("store-127.0.0.1_8848"));
        write("operator-8848.redb", 9);
        assert_eq!(operator_data(dir.path(), "0.0.0.0:8848"), "operator-8848.redb");
    }

    #[test]
    fn a_folder_with_the_port_of_another_member_is_read_whatever_that_binds() {
        for (bound, member, folder, is_read) in [
            ("127.0.0.1:2", "localhost:1", "store-127.0.0.1_1", true),
            ("0.0.0.0:2", "127.0.0.1:1", "store-1", true),
            ("0.0.0.0:2", "127.0.0.1:1", "store-11", false),
            ("127.0.0.2:1", "127.0.0.1:1", "store-127.0.0.1_1", true),
            ("127.0.0.2:1", "127.0.0.1:1", "store-127.0.0.3_1", false),
        ] {
            let dir = tempfile::tempdir().unwrap();
            std::fs::create_dir(dir.path().join(folder)).unwrap();
            let strange = FileNames::new(dir.path(), bound.parse().unwrap()).strange_data(&[member.into()]);
            assert_eq!(strange.is_empty(), is_read, "{folder} at {bound}");
        }
    }

    #[test]
    fn data_that_nobody_reads_are_found() {
        let dir = tempfile::tempdir().unwrap();
        for name in [
            "operator-8848.redb",
            "operator-8858.redb",
            "operator-8858.new",
            "operator-127.0.0.1_1.redb",
        ] {
            std::fs::write(dir.path().join(name), "").unwrap();
        }
        for name in ["store-8858", "store-8858.old", "store-127.0.0.1_1"] {
            std::fs::create_dir(dir.path().join(name)).unwrap();
        }
        let names = FileNames::new(dir.path(), "0.0.0.0:8848".parse().unwrap());
        let strange = |members: &[&str]| {
            let members: Vec<_> = members.iter().map(SmolStr::new).collect();
            names.strange_data(&members)
        };
        assert_eq!(strange(&["a:8848", "b:8858", "127.0.0.1:1"]), []);
        let found = |path: &str, own: &str| StrangeData {
            path: dir.path().join(path),
            own: dir.path().join(own),
        };
        assert_eq!(
            strange(&["a:8848"]),
            [
                found("operator-127.0.0.1_1.redb", "operator-8848.redb"),
                found("operator-8858.redb", "operator-8848.redb"),
                found("store-127.0.0.1_1", "store-8848"),
                found("store-8858", "store-8848"),
            ]
        );
    }
}
