//! Rights of the files in the data directory: only the user of this process may read them.

use std::fs::{DirBuilder, Permissions, metadata, set_permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt};
use std::path::Path;

use tracing::warn;

/// Creates a directory for this user alone, with all above it. Leaves an existing directory as it is, because it may
/// have other files as well.
pub(crate) fn make_directory(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

/// What to do about an error of the data directory, as the end of a message; empty if the error says enough.
pub(super) fn way_out(error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::PermissionDenied => match metadata("/proc/self") {
            Ok(process) => format!(
                ". Give the user {} this right, or mount another volume",
                process.uid()
            ),
            Err(_) => String::new(),
        },
        io::ErrorKind::ReadOnlyFilesystem => ". Mount the volume so that it can be written".to_owned(),
        io::ErrorKind::StorageFull => ". Make room there".to_owned(),
        _ => String::new(),
    }
}

/// Keeps other users from a file. Some file systems have no such rights, so a failure is only logged.
pub(super) fn protect(path: &Path) {
    let protect = || {
        let mode = metadata(path)?.permissions().mode();
        match mode & 0o077 {
            0 => Ok(()),
            others => set_permissions(path, Permissions::from_mode(mode & !others)),
        }
    };
    if let Err(error) = protect() {
        warn!(file = %path.display(), %error, "other users of this machine may be able to read this file");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::operator_data::Store;

    #[test]
    fn other_users_can_read_neither_a_new_directory_nor_any_file() {
        let above = tempfile::tempdir().unwrap();
        let dir = above.path().join("data");
        let rights = |path: &Path| metadata(path).unwrap().permissions().mode() & 0o777;
        let file = dir.join("operator.redb");
        Store::open(file.clone()).unwrap().0.close();
        assert_eq!((rights(&dir), rights(&file)), (0o700, 0o600));
        // As an earlier version has made it.
        set_permissions(&file, Permissions::from_mode(0o644)).unwrap();
        Store::open(file.clone()).unwrap().0.close();
        assert_eq!(rights(&file), 0o600);
    }
}
