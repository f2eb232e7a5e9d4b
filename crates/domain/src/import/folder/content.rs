//! Reads and compares contents. Git and editors change line ends and add a byte order mark, so neither counts as a difference.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use md5::{Digest, Md5};
use rollcall_consensus::COMMAND_MAX;
use rollcall_consensus::parts::configurations::hex;
use rollcall_platform::files::saved_file::{TextError, with_unix_line_ends};

use crate::import::saved_content_of;

/// What some editors of Windows put before a text in UTF-8.
pub const BYTE_ORDER_MARK: &str = "\u{feff}";

/// Reads a file, but no more of it than any store could take.
pub(super) fn read(path: &Path) -> Result<String, TextError> {
    let (mut bytes, max) = (Vec::new(), COMMAND_MAX as u64);
    File::open(path)?.take(max + 1).read_to_end(&mut bytes)?;
    match bytes.len() > COMMAND_MAX {
        true => Err(TextError::TooLarge(max)),
        false => saved_content_of(bytes),
    }
}

/// The MD5 by which nodes and clients know a content.
pub fn md5(content: &str) -> String {
    hex(&Md5::digest(content.as_bytes()))
}

/// The MD5 of a content with LF and without a byte order mark.
pub fn fingerprint(content: &str) -> String {
    md5(&plain(content))
}

/// The content with the line ends and the byte order mark of the one that it replaces. So it does not matter which system
/// has checked the file out.
pub fn in_style_of(published: &str, content: &str) -> String {
    let n_lines = published.matches('\n').count();
    let has_crlf = n_lines > 0 && published.matches("\r\n").count() == n_lines;
    let mark = if published.starts_with(BYTE_ORDER_MARK) {
        BYTE_ORDER_MARK
    } else {
        ""
    };
    mark.to_owned() + &plain(content).replace('\n', if has_crlf { "\r\n" } else { "\n" })
}

/// A single line without the line end that editors add, if the published content has none. Programs take such a content as
/// one value.
pub fn as_bare_as<'a>(published: &str, content: &'a str) -> &'a str {
    const LINE_ENDS: [char; 2] = ['\r', '\n'];
    let line = content.trim_end_matches(LINE_ENDS);
    match published.contains(LINE_ENDS) || line.contains(LINE_ENDS) {
        true => content,
        false => line,
    }
}

fn plain(content: &str) -> String {
    with_unix_line_ends(content.trim_start_matches(BYTE_ORDER_MARK))
}
