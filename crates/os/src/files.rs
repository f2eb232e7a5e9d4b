//! Private files, the identity of a file, the fsync of a directory, disk space, and reads and writes at an offset.
//!
//! Windows has no modes. There a file inherits the rights of its directory.

use std::fs::{DirBuilder, File, Metadata, OpenOptions};
use std::io;
#[cfg(unix)]
pub use std::os::unix::fs::FileExt as PositionalIo;
#[cfg(unix)]
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// Options with which a new file is for this user alone.
pub fn private_options() -> OpenOptions {
    #[cfg_attr(windows, expect(unused_mut))]
    let mut options = File::options();
    #[cfg(unix)]
    options.mode(0o600);
    options
}

/// Creates a directory for this user alone, with all above it. Leaves an existing directory as it is, because it may
/// have other files as well.
pub fn make_private_directory(path: &Path) -> io::Result<()> {
    let mut builder = DirBuilder::new();
    #[cfg(unix)]
    builder.mode(0o700);
    builder.recursive(true).create(path)
}

/// Takes all rights on an existing file from other users.
pub fn make_private(path: &Path) -> io::Result<()> {
    cfg_select! {
        unix => {
            let mode = path.metadata()?.permissions().mode();
            match mode & 0o077 {
                0 => Ok(()),
                others => std::fs::set_permissions(path, PermissionsExt::from_mode(mode & !others)),
            }
        }
        windows => { path.metadata().map(drop) }
    }
}

/// Device and inode of a file, which no other file has while it is open. On Windows, all files have the same.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FileId(u64, u64);

impl FileId {
    /// The id of the file with this metadata.
    pub fn of(#[cfg_attr(windows, expect(unused_variables))] metadata: &Metadata) -> Self {
        cfg_select! {
            unix => { FileId(metadata.dev(), metadata.ino()) }
            windows => { FileId(0, 0) }
        }
    }

    /// True when `path` leads to no file, or to another one. An error of the disk proves neither.
    pub fn is_gone_from(self, path: &Path) -> bool {
        match path.metadata() {
            Ok(found) => FileId::of(&found) != self,
            Err(error) => matches!(
                error.kind(),
                io::ErrorKind::NotFound | io::ErrorKind::NotADirectory
            ),
        }
    }
}

/// The directory that has this file.
pub fn directory_of(path: &Path) -> &Path {
    let dir = path.parent().filter(|dir| !dir.as_os_str().is_empty());
    dir.unwrap_or(Path::new("."))
}

/// A path for the log, whose reader does not know the working directory. It stays relative if that directory is gone.
pub fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.to_owned())
}

/// Waits until the disk has the name of a new or renamed file. Does nothing on Windows, which has no fsync of a directory.
///
/// # Errors
/// [`io::ErrorKind::Unsupported`] if the file system cannot do that.
pub fn sync_directory_of(path: &Path) -> io::Result<()> {
    if cfg!(windows) {
        return Ok(());
    }
    File::open(directory_of(path))?
        .sync_all()
        .map_err(|error| match error.kind() {
            io::ErrorKind::InvalidInput | io::ErrorKind::Unsupported => io::Error::new(
                io::ErrorKind::Unsupported,
                format!("the file system does not support the fsync of a directory: {error}"),
            ),
            _ => error,
        })
}

/// Bytes that an unprivileged user can still write to the file system of `path`. `None`: the system does not say, as on Windows.
#[cfg_attr(windows, expect(unused_variables))]
pub fn free_space(path: &Path) -> Option<u64> {
    cfg_select! {
        unix => {
            let found = rustix::fs::statvfs(path).ok()?;
            (found.f_blocks > 0).then(|| found.f_bavail.saturating_mul(found.f_frsize))
        }
        windows => { None }
    }
}

/// Bytes that a file takes on the disk, which is less than the length of a sparse file. 0 for a missing one.
pub fn allocated_size(path: &Path) -> u64 {
    let Ok(file) = path.metadata() else {
        return 0;
    };
    cfg_select! {
        unix => { file.blocks() * 512 }
        windows => { file.len() }
    }
}

/// Reads and writes at an offset, as on Unix. Here each call also moves the cursor, so do not rely on that afterwards.
#[cfg(windows)]
pub trait PositionalIo {
    /// Reads some bytes, and returns their number.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize>;

    /// Fills the buffer.
    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()>;

    /// Writes all bytes.
    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;
}

#[cfg(windows)]
mod windows {
    use std::fs::File;
    use std::io::{self, Read, Write};
    use std::os::windows::fs::FileExt;

    /// A file with a cursor that no other thread moves.
    struct Cursor<'a> {
        file: &'a File,
        offset: u64,
    }

    impl Read for Cursor<'_> {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            let n_bytes = self.file.seek_read(buffer, self.offset)?;
            self.offset += n_bytes as u64;
            Ok(n_bytes)
        }
    }

    impl Write for Cursor<'_> {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let n_bytes = self.file.seek_write(bytes, self.offset)?;
            self.offset += n_bytes as u64;
            Ok(n_bytes)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    impl super::PositionalIo for File {
        fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
            self.seek_read(buffer, offset)
        }

        fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
            Cursor { file: self, offset }.read_exact(buffer)
        }

        fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
            Cursor { file: self, offset }.write_all(bytes)
        }
    }
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;

    fn mode(path: &Path) -> u32 {
        path.metadata().unwrap().permissions().mode() & 0o777
    }

    #[test]
    fn private_files_and_directories_are_closed_to_other_users() {
        let root = tempfile::tempdir().unwrap();
        let (dir, file) = (root.path().join("a/b"), root.path().join("a/b/file"));
        make_private_directory(&dir).unwrap();
        private_options().write(true).create(true).open(&file).unwrap();
        assert_eq!([directory_of(&dir), &dir, &file].map(mode), [0o700, 0o700, 0o600]);
        std::fs::set_permissions(&file, PermissionsExt::from_mode(0o664)).unwrap();
        make_private(&file).unwrap();
        assert_eq!(mode(&file), 0o600);
    }

    #[test]
    fn the_directory_of_a_bare_name_is_synced_and_a_missing_one_is_an_error() {
        sync_directory_of(Path::new("file")).unwrap();
        let error = sync_directory_of(Path::new("missing/file")).unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::NotFound);
    }
}
