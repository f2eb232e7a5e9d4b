//! The file with the token of operators.

use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use rollcall_node::{OperatorAccess, OperatorToken};
use rollcall_os::files::private_options;
use rollcall_platform::files::saved_file::{self, TextError, UnreadableFile};
use tracing::{info, warn};

use crate::config::TokenPlace;

/// Shortest token, in characters. A shorter one could be guessed.
const SHORTEST: usize = 16;
/// Longest token, in characters: as long as a header may reasonably be.
const LONGEST: usize = 1024;

/// Reason why there is no token.
#[derive(Debug, thiserror::Error)]
pub enum TokenError {
    /// The file cannot be read or created.
    #[error("cannot {action} {}, the file with the token of operators (operator_token_file): {error}", path.display())]
    File {
        /// What failed: `read` or `create`.
        action: &'static str,
        /// The file.
        path: PathBuf,
        /// The cause.
        error: io::Error,
    },
    /// The file has a text that cannot be a token.
    #[error(
        "{} has no token of operators (operator_token_file): want one line of {SHORTEST} to {LONGEST} visible ASCII \
         characters, found {length}; write a longer text, or remove the file for a random one", path.display()
    )]
    Text {
        /// The file.
        path: PathBuf,
        /// Number of characters in the file, without blanks around them.
        length: usize,
    },
}

/// Finds out who may operate the cluster. Reads the token, or creates the file with a random one, and logs where the
/// token is.
///
/// # Errors
/// [`TokenError`] when the file cannot be used.
pub fn access(place: &TokenPlace) -> Result<OperatorAccess, TokenError> {
    match place {
        TokenPlace::NotNeeded => {
            info!(
                "operators need no token unless they come through a proxy, because bind is a loopback address"
            );
            Ok(OperatorAccess::Open)
        }
        TokenPlace::Nowhere => {
            warn!(
                "nobody can change switches, log levels, connections, quarantines or members through this node, because \
                 data_dir is none and there is no token; set operator_token_file"
            );
            Ok(OperatorAccess::Closed)
        }
        TokenPlace::File(path) => {
            let token = match read(path)? {
                Some(token) => token,
                None => create(path)?,
            };
            info!(file = %path.display(), "operators need the token in this file");
            Ok(OperatorAccess::Token(OperatorToken::new(token)))
        }
    }
}

/// Reads the token. Returns `None` when there is no such file.
pub fn read(path: &Path) -> Result<Option<String>, TokenError> {
    let token = match saved_file::read_secret(path) {
        Ok(token) => token,
        Err(error) if error.is_missing() => return Ok(None),
        Err(error) => return Err(failed("read", path, io::Error::other(error.cause))),
    };
    let length = token.chars().count();
    let is_good = (SHORTEST..=LONGEST).contains(&length) && token.bytes().all(|b| b.is_ascii_graphic());
    if is_good {
        Ok(Some(token))
    } else {
        let path = path.to_owned();
        Err(TokenError::Text { path, length })
    }
}

/// Reads the token that a command sends: that of operators, of a user, or of a machine.
pub fn of_command(path: &Path) -> Result<String, UnreadableFile> {
    // The whole path shows a wrong working directory.
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let token = saved_file::read_secret(&path)?;
    if !token.is_empty() && token.bytes().all(|b| b.is_ascii_graphic()) {
        return Ok(token);
    }
    let cause = "it has no token, want one line of visible ASCII characters";
    let cause = TextError::Io(io::Error::new(io::ErrorKind::InvalidData, cause));
    Err(UnreadableFile { path, cause })
}

/// Creates the file with a random token. Members may share the directory, so another process may create the file at the
/// same moment; then returns its token.
fn create(path: &Path) -> Result<String, TokenError> {
    let token = random_token().map_err(|error| failed("create", path, error))?;
    // Write the whole file under another name first, so that no process ever reads a part of the token.
    let mut name = path.as_os_str().to_owned();
    name.push(format!(".{}", std::process::id()));
    let whole = PathBuf::from(name);
    let written = write_private(&whole, &token).and_then(|()| fs::hard_link(&whole, path));
    let written = match written {
        // Some file systems have no links. There a process that starts at the same moment may replace the file.
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists && whole.exists() => {
            fs::rename(&whole, path)
        }
        written => written,
    };
    let _ = fs::remove_file(&whole);
    match written {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(failed("create", path, error)),
        _ => read(path)?.ok_or_else(|| failed("read", path, io::ErrorKind::NotFound.into())),
    }
}

fn write_private(path: &Path, token: &str) -> io::Result<()> {
    let mut file = private_options()
        .write(true)
        .create(true)
        .truncate(true)
        .open(path)?;
    writeln!(file, "{token}")?;
    file.sync_all()
}

/// 64 random hexadecimal digits.
pub fn random_token() -> io::Result<String> {
    let mut bytes = [0u8; 32];
    getrandom::fill(&mut bytes).map_err(io::Error::other)?;
    Ok(data_encoding::HEXLOWER.encode(&bytes))
}

/// The error for an `action`, such as `create`, that has failed on the file.
pub fn failed(action: &'static str, path: &Path, error: io::Error) -> TokenError {
    TokenError::File {
        action,
        path: path.to_owned(),
        error,
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    fn of(path: &Path) -> Result<OperatorAccess, TokenError> {
        access(&TokenPlace::File(path.to_owned()))
    }

    #[test]
    fn the_token_is_made_once_for_its_owner_only() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("operator.token");
        let first = of(&path).unwrap();
        assert_eq!(of(&path).unwrap(), first, "after a restart");
        let text = fs::read_to_string(&path).unwrap();
        assert_eq!(first, OperatorAccess::Token(OperatorToken::new(text.trim())));
        assert_eq!(text.trim().len(), 64);
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        assert_eq!(
            fs::read_dir(dir.path()).unwrap().count(),
            1,
            "no other file is left"
        );
        let other = dir.path().join("other");
        assert_ne!(of(&other).unwrap(), first);
    }

    #[test]
    fn processes_that_share_a_directory_find_one_token() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("operator.token");
        let tokens = [random_token().unwrap(), random_token().unwrap()];
        fs::write(&path, &tokens[0]).unwrap();
        // The second process did not see the file a moment ago.
        assert_eq!(create(&path).unwrap(), tokens[0]);
    }

    #[test]
    fn a_file_without_a_token_is_refused_by_name() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("operator.token");
        for text in [
            "",
            "short",
            "two words that are long enough",
            "ünsichtbar-ünsichtbar",
        ] {
            fs::write(&path, text).unwrap();
            let error = of(&path).unwrap_err().to_string();
            assert!(error.contains("operator.token has no token"), "{text:?}: {error}");
        }
        let error = of(&dir.path().join("none/operator.token"))
            .unwrap_err()
            .to_string();
        assert!(error.starts_with("cannot create"), "{error}");
    }
}
