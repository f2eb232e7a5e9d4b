//! A place for the copy of a pipe that a command reads twice.

use std::fs::File;
use std::io;
use std::path::Path;

/// A private file without a name. It is in `spare` on a machine without a directory for temporary files, such as the
/// container image.
pub(crate) fn create(spare: Option<&Path>) -> io::Result<File> {
    tempfile::tempfile().or_else(|error| spare.map_or(Err(error), tempfile::tempfile_in))
}
