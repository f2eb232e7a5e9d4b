//! The system's lookup of host names, and its hosts file.

use std::collections::BTreeSet;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::PathBuf;

/// `WSATRY_AGAIN`.
const WINDOWS_TRY_AGAIN: i32 = 11002;
/// `EAI_AGAIN` in the words of glibc and macOS, and of musl. The standard library keeps only the text of that code.
const TRY_AGAIN: [&str; 2] = ["temporary failure in name resolution", "try again"];

/// The addresses of a host, with port 0. Blocks for as long as the system waits for its name servers.
///
/// # Errors
/// The system's, with the kind `TimedOut` if no name server has said whether the name exists.
pub fn look_up(host: &str) -> io::Result<Vec<SocketAddr>> {
    match (host, 0).to_socket_addrs() {
        Ok(found) => Ok(found.collect()),
        Err(error) if is_temporary(&error) => Err(io::Error::new(io::ErrorKind::TimedOut, error)),
        Err(error) => Err(error),
    }
}

/// The names in the hosts file, in lower case; none if it cannot be read.
pub fn in_hosts_file() -> BTreeSet<String> {
    let path = match std::env::var_os("SystemRoot").filter(|_| cfg!(windows)) {
        Some(root) => PathBuf::from(root).join(r"System32\drivers\etc\hosts"),
        None => PathBuf::from("/etc/hosts"),
    };
    hosts_in(&String::from_utf8_lossy(&std::fs::read(path).unwrap_or_default()))
}

fn hosts_in(text: &str) -> BTreeSet<String> {
    let entries = text.lines().filter_map(|line| line.split('#').next());
    let names = entries.flat_map(|entry| entry.split_whitespace().skip(1));
    names.map(str::to_ascii_lowercase).collect()
}

fn is_temporary(error: &io::Error) -> bool {
    match error.raw_os_error() {
        // Elsewhere only a fault of this process has a code, such as too many open files.
        Some(code) => !cfg!(windows) || code == WINDOWS_TRY_AGAIN,
        None => {
            let text = error.to_string().to_lowercase();
            TRY_AGAIN.iter().any(|ending| text.ends_with(ending))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hosts_file_has_its_names_after_each_address() {
        let text = "# 10.0.0.1 old.test\r\n127.0.0.1\tNacos.Test  db # not.this\r\n\r\n::1 six.test";
        assert_eq!(Vec::from_iter(hosts_in(text)), ["db", "nacos.test", "six.test"]);
    }
}
