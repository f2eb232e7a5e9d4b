//! Aligns the lines of two texts. The only caller of the diff library, whose generic code is large.

use std::fmt::Write;
use std::time::Instant;

use similar::algorithms::{Capture, Compact, Replace, myers};
use similar::udiff::UnifiedHunkHeader;
pub use similar::{DiffOp, DiffTag};
use similar::{DiffableStr, group_diff_ops};

/// Equal lines that a unified diff shows before and after a change.
const CONTEXT_LINES: usize = 3;

/// The runs of equal, removed, added and replaced lines. After `deadline`, equal lines may count as replaced.
#[inline(never)]
pub fn align(old: &[&str], new: &[&str], deadline: Option<Instant>) -> Vec<DiffOp> {
    let mut runs = Compact::new(Replace::new(Capture::new()), old, new);
    let Ok(()) = myers::diff_deadline(&mut runs, old, 0..old.len(), new, 0..new.len(), deadline);
    runs.into_inner().into_inner().into_ops()
}

/// The differences as `diff -u` prints them, from a label and a text for each side. Empty for equal texts.
pub fn unified((old_label, old): (&str, &str), (new_label, new): (&str, &str)) -> String {
    let [old, new] = [old, new].map(str::tokenize_lines);
    let mut text = String::new();
    for hunk in group_diff_ops(align(&old, &new, None), CONTEXT_LINES) {
        if text.is_empty() {
            text = format!("--- {old_label}\n+++ {new_label}\n");
        }
        let _ = writeln!(text, "{}", UnifiedHunkHeader::new(&hunk)); // A string takes everything.
        for (tag, old_lines, new_lines) in hunk.iter().map(DiffOp::as_tag_tuple) {
            if tag == DiffTag::Equal {
                add_lines(&mut text, ' ', &old[old_lines]);
            } else {
                add_lines(&mut text, '-', &old[old_lines]);
                add_lines(&mut text, '+', &new[new_lines]);
            }
        }
    }
    text
}

fn add_lines(text: &mut String, sign: char, lines: &[&str]) {
    for line in lines {
        text.push(sign);
        text.push_str(line);
        if !line.ends_with_newline() {
            text.push_str("\n\\ No newline at end of file\n");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn diff(old: &str, new: &str) -> String {
        unified(("old", old), ("new", new))
    }

    #[test]
    fn changes_far_apart_get_a_hunk_each() {
        let old = "1\n2\n3\n4\n5\n6\n7\n8\n9\n10\n";
        assert_eq!(
            diff(old, "one\n2\n3\n4\n5\n6\n7\n8\n9\n"),
            "--- old\n+++ new\n@@ -1,4 +1,4 @@\n-1\n+one\n 2\n 3\n 4\n@@ -7,4 +7,3 @@\n 7\n 8\n 9\n-10\n"
        );
        assert_eq!([diff(old, old), diff("", "")], ["", ""]);
    }

    #[test]
    fn line_ends_are_part_of_a_line() {
        assert_eq!(
            diff("a\r\nb", "a\nb\n"),
            "--- old\n+++ new\n@@ -1,2 +1,2 @@\n-a\r\n-b\n\\ No newline at end of file\n+a\n+b\n"
        );
        assert_eq!(diff("", "a\n"), "--- old\n+++ new\n@@ -0,0 +1 @@\n+a\n");
    }
}
