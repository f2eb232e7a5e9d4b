//! The memory that this process uses, and the memory that it may use, from `/proc` and the control groups of Linux.

use std::{fs, io};

/// The setting `memory_limit`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MemoryLimit {
    /// A number of bytes; 0 for no limit.
    Bytes(usize),
    /// A share of the memory of the machine or the container, in percent.
    Share(usize),
}

/// A file that says how much memory there is exists, but cannot be read.
#[derive(Debug, thiserror::Error)]
#[error("cannot find out how much memory there is, set memory_limit to a size: {path}: {cause}")]
pub struct UnknownMemory {
    path: String,
    cause: io::Error,
}

impl MemoryLimit {
    /// The limit in bytes; 0 for no limit, also when [`MemoryLimit::try_bytes`] fails.
    pub fn bytes(self) -> usize {
        self.try_bytes().unwrap_or(0)
    }

    /// The limit in bytes; 0 for no limit, also on a system without `/proc`.
    ///
    /// # Errors
    /// The limit is a share, and the whole is unknown. Taking the memory of the machine would get a container killed.
    pub fn try_bytes(self) -> Result<usize, UnknownMemory> {
        match self {
            MemoryLimit::Bytes(n_bytes) => Ok(n_bytes),
            MemoryLimit::Share(percent) => Ok(there_is(&read)?.unwrap_or(0) / 100 * percent),
        }
    }
}

/// The memory that the process uses, in bytes.
pub fn resident() -> Option<usize> {
    kilobytes(&read("/proc/self/status").ok()?, "VmRSS:")
}

fn read(path: &str) -> io::Result<String> {
    Ok(String::from_utf8_lossy(&fs::read(path)?).into_owned())
}

/// Gives the text of a file.
type Reader<'a> = &'a dyn Fn(&str) -> io::Result<String>;

/// The value in a file; `None` when there is no such file.
fn value<T>(read: Reader<'_>, path: &str, parse: fn(&str) -> Option<T>) -> Result<Option<T>, UnknownMemory> {
    let parsed = read(path).and_then(|text| parse(&text).ok_or_else(|| io::Error::other("it has no size")));
    match parsed {
        Ok(value) => Ok(Some(value)),
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(cause) => Err(UnknownMemory {
            path: path.to_owned(),
            cause,
        }),
    }
}

/// The limit in a file of a control group.
fn group_limit(text: &str) -> Option<usize> {
    match text.trim() {
        "max" => Some(usize::MAX),
        number => Some(usize::try_from(number.parse::<u64>().ok()?).unwrap_or(usize::MAX)),
    }
}

/// The memory of the machine, or of a control group of this process if that is less. A group may be inside others with
/// lower limits. In a container, the path of the group may be unknown, and then its root has the limit.
fn there_is(read: Reader<'_>) -> Result<Option<usize>, UnknownMemory> {
    let Some(machine) = value(read, "/proc/meminfo", |text| kilobytes(text, "MemTotal:"))? else {
        return Ok(None);
    };
    let groups = value(read, "/proc/self/cgroup", |text| Some(text.to_owned()))?.unwrap_or_default();
    let mut least = machine;
    for line in groups.lines() {
        let mut parts = line.splitn(3, ':').skip(1);
        let (Some(controllers), Some(path)) = (parts.next(), parts.next()) else {
            continue;
        };
        let (root, file) = match controllers {
            "" => ("/sys/fs/cgroup", "memory.max"),
            _ if controllers.split(',').any(|name| name == "memory") => {
                ("/sys/fs/cgroup/memory", "memory.limit_in_bytes")
            }
            _ => continue,
        };
        let mut path = path.trim_end_matches('/');
        loop {
            let limit = value(read, &format!("{root}{path}/{file}"), group_limit)?;
            least = least.min(limit.unwrap_or(least));
            match path.rsplit_once('/') {
                Some((parent, _)) => path = parent,
                None => break,
            }
        }
    }
    Ok(Some(least))
}

/// The number in a line such as `MemTotal:  16316412 kB`, in bytes.
fn kilobytes(text: &str, name: &str) -> Option<usize> {
    let rest = text.lines().find_map(|line| line.strip_prefix(name))?;
    let number: usize = rest.split_ascii_whitespace().next()?.parse().ok()?;
    Some(number << 10)
}

#[cfg(test)]
mod tests {
    use super::*;

    const V2: &str = "/sys/fs/cgroup";
    const V1: &str = "/sys/fs/cgroup/memory";

    #[test]
    fn the_lowest_limit_of_machine_and_groups_counts() {
        for (groups, limits, expected) in [
            ("", vec![], 8 << 20),
            ("0::/\n", vec![(format!("{V2}/memory.max"), "max\n")], 8 << 20),
            ("0::/\n", vec![(format!("{V2}/memory.max"), "4096\n")], 4_096),
            (
                "1:cpu:/x\n0::/a/b\n",
                vec![
                    (format!("{V2}/a/b/memory.max"), "9000\n"),
                    (format!("{V2}/a/memory.max"), "5000\n"),
                ],
                5_000,
            ),
            (
                "4:memory:/docker/1234\n0::/\n",
                vec![(format!("{V1}/memory.limit_in_bytes"), "7000\n")],
                7_000,
            ),
            (
                "4:memory:/\n",
                vec![(format!("{V1}/memory.limit_in_bytes"), "9223372036854771712\n")],
                8 << 20,
            ),
        ] {
            let read = |path: &str| match path {
                "/proc/meminfo" => Ok("MemTotal:       8192 kB\nMemFree: 1 kB\n".to_owned()),
                "/proc/self/cgroup" => Ok(groups.to_owned()),
                path => limits
                    .iter()
                    .find(|file| file.0 == path)
                    .map(|file| file.1.to_owned())
                    .ok_or(io::Error::from(io::ErrorKind::NotFound)),
            };
            assert_eq!(there_is(&read).unwrap(), Some(expected), "{groups:?}");
        }
    }

    #[test]
    fn a_limit_that_cannot_be_read_is_not_taken_for_none() {
        for text in [None, Some("much\n")] {
            let read = |path: &str| match path {
                "/proc/meminfo" => Ok("MemTotal: 8192 kB\n".to_owned()),
                "/proc/self/cgroup" => Ok("0::/\n".to_owned()),
                _ => text
                    .map(str::to_owned)
                    .ok_or(io::Error::from(io::ErrorKind::PermissionDenied)),
            };
            assert_eq!(there_is(&read).unwrap_err().path, format!("{V2}/memory.max"));
        }
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn this_process_uses_less_memory_than_there_is() {
        let (used, all) = (resident().unwrap(), there_is(&read).unwrap().unwrap());
        assert!(used > 1 << 20 && used < all, "{used} of {all}");
    }
}
