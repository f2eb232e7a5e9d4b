//! Rights of the files in the data directory: only the user of this process may read them.

use std::io;
use std::path::Path;

use rollcall_os::environment::user_id;
use rollcall_os::files::make_private;
use tracing::warn;

/// What to do about an error of the data directory, as the end of a message; empty if the error says enough.
pub fn way_out(error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::PermissionDenied => match user_id() {
            Some(user) => format!(". Give the user {user} this right, or mount another volume"),
            None => String::new(),
        },
        io::ErrorKind::ReadOnlyFilesystem => ". Mount the volume so that it can be written".to_owned(),
        io::ErrorKind::StorageFull => ". Make room there".to_owned(),
        _ => String::new(),
    }
}

/// Keeps other users from a file. Some file systems have no such rights, so a failure is only logged.
pub fn protect(path: &Path) {
    if let Err(error) = make_private(path) {
        warn!(file = %path.display(), %error, "other users of this machine may be able to read this file");
    }
}
