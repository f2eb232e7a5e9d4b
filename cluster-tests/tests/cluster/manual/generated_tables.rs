//! Keeps the generated tables of the manual current. The tests of `settings` and `cli` include this file too.

use std::path::Path;

const BEGIN: &str = "<!-- Generated from ";
const END: &str = "\n<!-- End of the generated tables. -->";

/// Checks that `generate` returns each generated part of a page as it is. With `UPDATE_MANUAL`, writes the page instead.
/// The path is relative to the crate.
pub(crate) fn check(path: &str, mut generate: impl FnMut(&str) -> String) -> std::io::Result<()> {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join(path);
    let page = std::fs::read_to_string(&file)?.replace("\r\n", "\n");
    assert!(page.contains(BEGIN), "{path} has no generated part");
    let (mut current, mut rest) = (String::new(), page.as_str());
    while let Some((before, marked)) = rest.split_once(BEGIN) {
        let no_end = || std::io::Error::other(format!("a generated part of {path} has no end"));
        let (source, below) = marked.split_once('\n').ok_or_else(no_end)?;
        let (part, after) = below.split_once(END).ok_or_else(no_end)?;
        current += &format!("{before}{BEGIN}{source}\n{}{END}", generate(part));
        rest = after;
    }
    current += rest;
    if std::env::var_os("UPDATE_MANUAL").is_some() {
        return std::fs::write(file, current);
    }
    assert!(
        page == current,
        "{path} is stale: run this test with UPDATE_MANUAL=1"
    );
    Ok(())
}
