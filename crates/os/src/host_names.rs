//! The system's lookup of host names.

use std::io;
use std::net::{SocketAddr, ToSocketAddrs};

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
