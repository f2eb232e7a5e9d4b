//! Gives chosen keys of a document the values that another one has. All other keys, comments and the layout stay.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::ops::Range;

use rollcall_platform::files::saved_file::plain;

use super::Typed;
use super::keys::{Values, values};
use super::outline::{self, Entry, Separator};
use super::paths::LEVELS;

/// Largest indentation that is kept, in bytes.
const DEEPEST_INDENT: usize = 256;
/// Bounds the spaces that a deeper indentation adds to a text.
const GROWTH: usize = 4;
/// Values that stand where a key may come.
const EMPTY_VALUES: [&str; 3] = ["{}", "[]", "null"];

/// Bytes of a text, and what replaces them.
pub(super) type Edit = (Range<usize>, String);
type Paths<'a> = BTreeSet<&'a str>;

/// Takes keys from one document into another; a key that `source` lacks is removed. `in_target` gives the path in the
/// target for each one of the source. `None` unless exactly these keys change.
pub(super) fn take_renamed(
    target: Typed<'_>,
    source: Typed<'_>,
    paths: &[String],
    in_target: &dyn Fn(&str) -> String,
) -> Option<String> {
    let (kind, text, source_text) = (target.kind, plain(target.text), plain(source.text));
    let (mut expected, theirs) = (values(kind, &text)?, values(source.kind, &source_text)?);
    let theirs = Values::from_iter(theirs.into_iter().map(|(path, value)| (in_target(&path), value)));
    let (taken, mut removed): (Paths<'_>, Paths<'_>) =
        (paths.iter().map(String::as_str)).partition(|path| theirs.contains_key(*path));
    let filled = taken.iter().copied().flat_map(parents);
    removed.extend(filled.filter(|parent| is_empty_value(&expected, parent)));
    expected.retain(|path, _| !removed.contains(path.as_str()));
    expected.extend(
        theirs
            .into_iter()
            .filter(|(path, _)| taken.contains(path.as_str())),
    );

    let (outline, mut source_outline) = (outline::of(kind, &text)?, outline::of(source.kind, &source_text)?);
    source_outline.rename(in_target);
    let mut transplant = Transplant::new(&text, &outline, &source_text, &source_outline, &taken);
    transplant.edit(&outline)?;
    let text = edited(&text, 0..text.len(), transplant.edits)?;
    drop((outline, source_outline));
    // Removing comes second, so that a mapping stays whose old keys all give way to new ones.
    let mut cuts = Vec::new();
    cut(
        &text,
        &outline::of(kind, &text)?,
        &|path| removed.contains(path),
        &mut cuts,
    )?;
    edited(&text, 0..text.len(), cuts).filter(|text| has_values(kind, text, expected))
}

/// True when a text has exactly these values, on whichever lines.
pub(super) fn has_values(kind: &str, text: &str, expected: Values) -> bool {
    values(kind, text) == Some(expected)
}

fn parents(path: &str) -> impl Iterator<Item = &str> {
    path.match_indices(['.', '['])
        .filter_map(|(end, _)| path.get(..end))
        .take(LEVELS)
}

fn is_empty_value(values: &Values, path: &str) -> bool {
    let value = values.get(path);
    value.is_some_and(|value| EMPTY_VALUES.contains(&value.as_str()))
}

/// Finds the edits that bring values and new keys from the source into the target.
struct Transplant<'a> {
    target: &'a str,
    source: &'a str,
    /// The entries of the source with the chosen values that the target has a key for.
    changed: HashMap<&'a str, &'a Entry>,
    /// The chosen keys that the target lacks.
    new: HashSet<&'a str>,
    /// The entries of the source with those, by the path of the entry of the target that gets them.
    additions: HashMap<&'a str, Vec<&'a Entry>>,
    edits: Vec<Edit>,
}

impl<'a> Transplant<'a> {
    fn new(target: &'a str, ours: &'a Entry, source: &'a str, theirs: &'a Entry, taken: &Paths<'_>) -> Self {
        let paths_where = |holds: fn(&Entry) -> bool| -> HashSet<&str> {
            let meant = ours.all().into_iter().filter(|entry| holds(entry));
            meant.map(|entry| entry.path.as_str()).collect()
        };
        let present = paths_where(|entry| entry.entries.is_empty());
        let chosen = theirs.all().into_iter().map(|entry| (entry.path.as_str(), entry));
        let (changed, new): (HashMap<_, _>, HashMap<_, _>) = chosen
            .filter(|(path, entry)| entry.entries.is_empty() && taken.contains(path))
            .partition(|(path, _)| present.contains(path));
        let mut transplant = Transplant {
            target,
            source,
            changed,
            new: new.into_keys().collect(),
            additions: HashMap::new(),
            edits: Vec::new(),
        };
        transplant.find_additions(theirs, &paths_where(|entry| entry.separator.is_some()));
        transplant
    }

    fn find_additions(&mut self, parent: &'a Entry, takes_entries: &HashSet<&str>) {
        for entry in &parent.entries {
            if !entry.entries.is_empty() && takes_entries.contains(entry.path.as_str()) {
                self.find_additions(entry, takes_entries);
            } else if !has_only(entry, &|path| !self.new.contains(path)) {
                self.additions.entry(&parent.path).or_default().push(entry);
            }
        }
    }

    /// Adds the edits of an entry of the target, in the order of the text.
    fn edit(&mut self, entry: &Entry) -> Option<()> {
        if let Some(theirs) = self
            .changed
            .get(entry.path.as_str())
            .filter(|_| entry.entries.is_empty())
        {
            let value = self.source.get(theirs.value..theirs.end)?;
            let from = column(self.source, theirs.start)?;
            let to = column(self.target, entry.start)?;
            self.edits
                .push((entry.value..entry.end, shifted(value, from, to)?));
        }
        entry.entries.iter().try_for_each(|inner| self.edit(inner))?;
        if entry.separator.is_none() {
            return Some(());
        }
        let end = Placement {
            target: self.target,
            parent: entry,
            index: entry.entries.len(),
        };
        for theirs in self.additions.remove(entry.path.as_str()).unwrap_or_default() {
            self.edits
                .push(end.insert(self.source, theirs, &|path| !self.new.contains(path))?);
        }
        Some(())
    }
}

/// The place in `parent` after its first `index` entries.
pub(super) struct Placement<'a> {
    pub(super) target: &'a str,
    pub(super) parent: &'a Entry,
    pub(super) index: usize,
}

impl Placement<'_> {
    /// The edit that puts an entry of `source` here, without the keys that are left out.
    pub(super) fn insert(
        &self,
        source: &str,
        theirs: &Entry,
        is_left_out: &dyn Fn(&str) -> bool,
    ) -> Option<Edit> {
        let (parent, separator) = (self.parent, self.parent.separator?);
        let neighbour = parent.entries.get(self.index.saturating_sub(1)).unwrap_or(parent);
        let indent = column(self.target, neighbour.start)?;
        let dash = if theirs.is_item && separator == Separator::LineEnd {
            "- "
        } else {
            ""
        };
        let start = if theirs.is_item {
            theirs.value
        } else {
            theirs.start
        };
        let mut cuts = Vec::new();
        cut(source, theirs, is_left_out, &mut cuts)?;
        let text = edited(source, start..theirs.end, cuts)?;
        let text = shifted(&text, column(source, start)?, indent + dash.len())?;
        let gap = match separator {
            Separator::LineEnd => format!("\n{}", " ".repeat(indent)),
            Separator::Comma if begins_line(self.target, neighbour.start)? => {
                format!(",\n{}", " ".repeat(indent))
            }
            Separator::Comma => ", ".to_owned(),
        };
        let (at, text) = match separator {
            _ if self.index == 0 && !parent.entries.is_empty() => {
                (neighbour.start, format!("{dash}{text}{gap}"))
            }
            Separator::LineEnd if neighbour.end == 0 => (0, format!("{text}\n")),
            Separator::LineEnd => (
                line_end(self.target, neighbour.end)?,
                format!("{gap}{dash}{text}"),
            ),
            Separator::Comma => (neighbour.end, format!("{gap}{text}")),
        };
        Some((at..at, text))
    }
}

/// True when `is_meant` holds for the paths of all values in the entry.
fn has_only(entry: &Entry, is_meant: &dyn Fn(&str) -> bool) -> bool {
    match entry.entries.is_empty() {
        true => is_meant(&entry.path),
        false => entry.entries.iter().all(|inner| has_only(inner, is_meant)),
    }
}

/// Adds the edits that remove values in `parent`, and the keys that have no other values.
pub(super) fn cut(
    text: &str,
    parent: &Entry,
    goes: &dyn Fn(&str) -> bool,
    cuts: &mut Vec<Edit>,
) -> Option<()> {
    let mut entries = parent.entries.iter().peekable();
    let mut kept: Option<&Entry> = None;
    while let Some(first) = entries.next() {
        if !has_only(first, goes) {
            cut(text, first, goes, cuts)?;
            kept = Some(first);
            continue;
        }
        let last = std::iter::from_fn(|| entries.next_if(|next| has_only(next, goes))).last();
        let end = last.unwrap_or(first).end;
        let bytes = if parent.separator == Some(Separator::LineEnd) && begins_line(text, first.start)? {
            match (first.start - column(text, first.start)?, line_end(text, end)?) {
                (0, end) => 0..end + 1,
                (start, end) => start - 1..end,
            }
        } else if let Some(next) = entries.peek() {
            first.start..next.start
        } else {
            kept.map_or(first.start, |kept| kept.end)..end
        };
        cuts.push((bytes, String::new()));
    }
    Some(())
}

/// A part of a text after edits, which are in order.
pub(super) fn edited(text: &str, part: Range<usize>, edits: Vec<Edit>) -> Option<String> {
    let (mut result, mut done) = (String::new(), part.start);
    for (bytes, replacement) in edits {
        result.push_str(text.get(done..bytes.start.max(done))?);
        result.push_str(&replacement);
        done = bytes.end.max(done).min(part.end);
    }
    result.push_str(text.get(done..part.end)?);
    Some(result)
}

/// A text that began in one column, for a place in another one.
/// `None` when it would grow by more than [`GROWTH`] times its length.
pub(super) fn shifted(text: &str, from: usize, to: usize) -> Option<String> {
    if text.matches('\n').count() * to.saturating_sub(from) > GROWTH * text.len() {
        return None;
    }
    let shift = |(n, line): (usize, &str)| {
        if n == 0 || from == to || line.is_empty() {
            return line.to_owned();
        }
        let rest = line.trim_start_matches(' ');
        " ".repeat((line.len() - rest.len() + to).saturating_sub(from)) + rest
    };
    Some(
        text.split('\n')
            .enumerate()
            .map(shift)
            .collect::<Vec<_>>()
            .join("\n"),
    )
}

/// In bytes, from 0. It is at most [`DEEPEST_INDENT`], so that a text of one long line costs no more than another one.
pub(super) fn column(text: &str, offset: usize) -> Option<usize> {
    let before = text.get(..offset)?.bytes().rev().take(DEEPEST_INDENT);
    Some(before.take_while(|byte| *byte != b'\n').count())
}

fn begins_line(text: &str, offset: usize) -> Option<bool> {
    let before = text.as_bytes().get(offset - column(text, offset)?..offset)?;
    Some(before.iter().all(u8::is_ascii_whitespace))
}

pub(super) fn line_end(text: &str, offset: usize) -> Option<usize> {
    Some(
        text.get(offset..)?
            .find('\n')
            .map_or(text.len(), |length| offset + length),
    )
}

#[cfg(test)]
mod tests {
    use super::super::{Items, Keys, by_key, take_over};
    use super::*;

    fn taken(kind: &str, target: &str, source: &str, paths: &[&str]) -> Option<String> {
        let paths: Vec<_> = paths.iter().map(|path| (*path).to_owned()).collect();
        take_over(Typed { kind, text: target }, Typed { kind, text: source }, &paths)
    }

    #[test]
    fn one_key_comes_without_its_neighbours() {
        let target = "# live\ndb:\n    host: prod-db # primary\n    pool: 50\n";
        let source =
            "db:\n  host: test-db\n  pool: 5\n  tls:\n    on: 1\nfeature:\n  old: false\n  new: true\n";
        for (paths, wanted) in [
            (&[][..], target.to_owned()),
            (&["db.host"], target.replace("prod-db", "test-db")),
            (&["feature.new"], format!("{target}feature:\n  new: true\n")),
            (&["db.tls.on"], format!("{target}    tls:\n      on: 1\n")),
        ] {
            assert_eq!(taken("yaml", target, source, paths), Some(wanted));
        }
        let back = taken("yaml", source, target, &["db.tls.on", "feature.old"]);
        assert_eq!(
            back.unwrap(),
            "db:\n  host: test-db\n  pool: 5\nfeature:\n  new: true\n"
        );
    }

    /// Each choice of the differences, in both directions. `take_over` itself checks that exactly those keys change.
    #[test]
    fn each_choice_can_be_taken_in_each_format() {
        for (kind, left, right) in [
            (
                "yaml",
                "a:\n  b: 1\n  none:\n  text: |\n    x\n    y\nl:\n- n: 1\n  m: 2\nf: [p]\n---\nz: 1",
                "a.b: '2'\na:\n    none: 3\n    text: \"é\"\n    new: >\n      w\nl:\n  - m: 2\nf:\n- p\n- q\n---\nz: 1\ny: 2\n",
            ),
            (
                "yaml",
                "k: 0\na: {x: 1, y: 2, s: 0}\n",
                "b:\n  c: 1\n  d: 2\nk: 0\na: {s: 0, z: 3}\n",
            ),
            (
                "json",
                "{\n  \"a\": {\"b\": 1, \"c\": [1], \"k\": 0},\n  \"gone\": 1\n}\n",
                "{\"x.y\":{\"p\":1,\"q\":2},\"a\":{\"k\":0,\"c\":[1,2],\"b\":\"é\"}}",
            ),
            (
                "properties",
                "a=1\n# c\nb = x\\\n  y\nk=0\nd=1\nd=2",
                "k=0\n  b:z\nnew=1\\\n 2\n",
            ),
            (
                "toml",
                "[db]\nhost = \"a\" # c\nk = 0\nl = [1]\n[old.x]\ny = 1\n[[s]]\nn = 1\n",
                "top.x = 1\n[db]\nk = 0\nhost = 'b'\nl = [1, 2]\ni = { p = 1, q = 2 }\n[[s]]\nn = 1\n[[s]]\nn = 2\n",
            ),
        ] {
            let [ours, theirs] = [left, right].map(|text| Keys::of(Typed { kind, text }).unwrap());
            let listed = by_key([&ours, &theirs], Items::ByPosition).listed;
            let all: Vec<_> = listed.iter().filter_map(|one| one.path.as_deref()).collect();
            assert!(all.len() >= 4);
            for choice in 0..1_u32 << all.len() {
                let chosen = all.iter().enumerate().filter(|(n, _)| choice >> n & 1 == 1);
                let paths: Vec<_> = chosen.map(|(_, path)| *path).collect();
                assert!(
                    taken(kind, left, right, &paths).is_some(),
                    "{paths:?} into {left}"
                );
                assert!(
                    taken(kind, right, left, &paths).is_some(),
                    "{paths:?} into {right}"
                );
            }
        }
    }

    #[test]
    fn a_key_takes_the_place_of_an_empty_value() {
        for target in ["f: {}\nk: 0\n", "f:\nk: 0\n"] {
            assert_eq!(
                taken("yaml", target, "f:\n  a: 1\n", &["f.a"]).unwrap(),
                "k: 0\nf:\n  a: 1\n"
            );
        }
    }

    #[test]
    fn nothing_is_taken_when_another_key_would_change() {
        let shared = |value| format!("base: &b\n  x: {value}\nown: *b\n");
        assert_eq!(taken("yaml", &shared(1), &shared(2), &["base.x"]), None);
        assert!(taken("yaml", &shared(1), &shared(2), &["base.x", "own.x"]).is_some());
        assert_eq!(taken("yaml", "l: [a]", "l: [a, b, c]", &["l[2]"]), None);
        assert_eq!(taken("text", "a", "b", &[]), None);
    }
}
