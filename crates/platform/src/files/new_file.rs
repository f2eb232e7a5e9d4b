//! Writes a file that gets its name only when it is whole. Until then, an older file with this name stays as it was.

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use rollcall_os::files::{directory_of, sync_directory_of};
use tempfile::NamedTempFile;

/// A file that is not whole yet. Only this user may read it.
#[derive(Debug)]
pub struct NewFile {
    unfinished: NamedTempFile,
    path: PathBuf,
}

impl NewFile {
    /// Begins a file that is to have this path.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn create(path: impl AsRef<Path>) -> io::Result<Self> {
        let path = path.as_ref().to_owned();
        let unfinished = NamedTempFile::new_in(directory_of(&path))?;
        Ok(NewFile { unfinished, path })
    }

    /// Lets the file have another path in the same directory.
    #[must_use]
    pub fn renamed(self, path: impl Into<PathBuf>) -> Self {
        let path = path.into();
        NewFile { path, ..self }
    }

    /// Gives the file its name. It then survives a power cut.
    ///
    /// # Errors
    /// The disk does not take the file.
    pub fn finish(self) -> io::Result<()> {
        self.unfinished.as_file().sync_all()?;
        self.unfinished.persist(&self.path).map_err(|error| error.error)?;
        sync_directory_of(&self.path)
    }
}

impl Write for NewFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.unfinished.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.unfinished.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unfinished_file_leaves_the_older_one_as_it_was() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        std::fs::write(&path, "old").unwrap();
        let mut new = NewFile::create(&path).unwrap();
        new.write_all(b"new").unwrap();
        drop(new);
        assert_eq!(std::fs::read(&path).unwrap(), b"old");
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 1);
        let mut new = NewFile::create(&path).unwrap();
        new.write_all(b"new").unwrap();
        new.finish().unwrap();
        assert_eq!(std::fs::read(&path).unwrap(), b"new");
    }
}
