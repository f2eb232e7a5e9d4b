//! The values of one document, and the parts of it that paths name.

use xxhash_rust::xxh3::{Xxh3Default, xxh3_64};

use super::paths::{ItemPath, relaxed};
use crate::line_search::cut;

/// The keys that name an item of a list, in the order of their preference.
pub(super) const NAMING_KEYS: [&str; 4] = [".id", ".name", ".key", ".resource"];
/// Characters that a label shows of a name.
const NAME_WIDTH: usize = 100;
/// The keys that say when Spring reads a document, in their relaxed spelling.
const CONDITIONS: [&str; 3] = [
    "spring.config.activate.onprofile",
    "spring.profiles",
    "spring.config.activate.oncloudplatform",
];

/// A scalar, an empty collection, or the tag of a collection.
#[derive(Clone, Debug)]
pub(super) struct Value {
    /// Inside its document.
    pub(super) path: Box<str>,
    pub(super) text: Box<str>,
    pub(super) line: usize,
    /// What shows neither in the path nor in the text. The bit of a level says that YAML converts its key, as it does with
    /// `no` and not with `"no"` or `sms.no`. The highest bit marks a value of properties that YAML would convert, such as `22:30`.
    pub(super) conversions: u64,
}

impl Value {
    pub(super) fn reads_as(&self, other: &Value) -> bool {
        (&self.text, self.conversions) == (&other.text, other.conversions)
    }

    /// True for a key that says when its document counts.
    pub(super) fn is_condition(&self) -> bool {
        let key = ItemPath::first(&self.path).filter(|item| item.rest.is_empty());
        let key = key.map_or(&*self.path, |item| item.list);
        let start = key.as_bytes().get(.."spring.p".len()).unwrap_or_default();
        (start.eq_ignore_ascii_case(b"spring.p") || start.eq_ignore_ascii_case(b"spring.c"))
            && CONDITIONS.contains(&&*relaxed(key))
    }
}

/// A path that stands twice in a document.
#[derive(Clone, Debug)]
pub(super) struct Repetition {
    pub(super) path: Box<str>,
    /// The line without an effect, and the one that counts.
    pub(super) lines: [usize; 2],
}

/// What stands between two `---` of YAML or `#---` of properties. Other formats have one document.
#[derive(Clone, Debug)]
pub(super) struct Document {
    /// In the order of their paths, each path once.
    pub(super) values: Vec<Value>,
    /// The profiles under which Spring reads it. Empty if it always does.
    pub(super) profile: String,
    /// Where its first key stands.
    pub(super) line: usize,
    pub(super) repetition: Option<Repetition>,
    /// The values that a later one with the same path overrides.
    pub(super) overridden: Vec<Value>,
}

impl Document {
    pub(super) const EMPTY: Document = Document {
        values: Vec::new(),
        profile: String::new(),
        line: 1,
        repetition: None,
        overridden: Vec::new(),
    };

    /// Of two values with one path, the later one counts.
    pub(super) fn new(mut values: Vec<Value>, line: usize) -> Document {
        let (mut repetition, mut overridden) = (None, Vec::new());
        values.sort_by(|a, b| a.path.cmp(&b.path));
        values.dedup_by(|later, earlier| {
            let is_repeated = later.path == earlier.path;
            if is_repeated {
                repetition.get_or_insert_with(|| Repetition {
                    path: later.path.clone(),
                    lines: [earlier.line, later.line],
                });
                overridden.push(earlier.clone());
                std::mem::swap(later, earlier);
            }
            is_repeated
        });
        values.shrink_to_fit();
        let conditions = values.iter().filter(|value| value.is_condition());
        let names = conditions.flat_map(|value| value.text.trim_matches('"').split(',').map(str::trim));
        Document {
            profile: Vec::from_iter(names).join(","),
            values,
            line,
            repetition,
            overridden,
        }
    }

    /// Stands for its profile, and is short.
    pub(super) fn profile_id(&self) -> String {
        format!("{:x}", xxh3_64(self.profile.as_bytes()))
    }

    pub(super) fn whole(&self) -> Part<'_> {
        Part {
            values: &self.values,
            n_shared: 0,
        }
    }

    /// The item of a list at this path.
    pub(super) fn item(&self, path: &str) -> Option<Part<'_>> {
        let start = self.values.partition_point(|value| &*value.path < path);
        let rest = self.values.get(start..)?;
        let values = rest.get(..rest.partition_point(|value| value.path.starts_with(path)))?;
        (!values.is_empty()).then_some(Part {
            values,
            n_shared: path.len(),
        })
    }

    /// What a person would call the place of a path, such as `profile prod, route pay`.
    pub(super) fn label(&self, path: &str) -> Option<String> {
        let profile =
            (!self.profile.is_empty()).then(|| format!("profile {}", cut(&self.profile, 0, NAME_WIDTH)));
        let items = ItemPath::all(path).filter_map(|item| {
            let name = self.item(path.strip_suffix(item.rest)?)?.name()?;
            let [word, name] =
                [&singular(item.list), name.trim_matches('"')].map(|it| cut(it, 0, NAME_WIDTH));
            Some(format!("{word} {name}"))
        });
        Some(Vec::from_iter(profile.into_iter().chain(items)).join(", ")).filter(|label| !label.is_empty())
    }
}

/// The word for one item of a list, as far as English plurals tell it.
fn singular(list: &str) -> String {
    let key = list.rsplit(['.', ']']).next().unwrap_or_default();
    let endings = [
        ("ies", "y"),
        ("sses", "ss"),
        ("xes", "x"),
        ("ss", "ss"),
        ("s", ""),
    ];
    let word = endings
        .iter()
        .find_map(|(plural, one)| Some([key.strip_suffix(plural)?, one].concat()));
    Some(word.unwrap_or_else(|| key.to_owned()))
        .filter(|word| !word.is_empty())
        .unwrap_or_else(|| "item".to_owned())
}

/// A document, a list, an item or one value: neighbours in the order of paths, whose paths begin alike.
#[derive(Clone, Copy)]
pub(super) struct Part<'a> {
    pub(super) values: &'a [Value],
    /// The bytes at the start of each path that are the path of this part.
    pub(super) n_shared: usize,
}

impl<'a> Part<'a> {
    pub(super) fn of(value: &'a Value) -> Self {
        Part {
            values: std::slice::from_ref(value),
            n_shared: value.path.len(),
        }
    }

    pub(super) fn path(self) -> &'a str {
        let first = self.values.first();
        first
            .and_then(|value| value.path.get(..self.n_shared))
            .unwrap_or_default()
    }

    /// The path of one of its values, from this part on.
    pub(super) fn rest(self, value: &'a Value) -> &'a str {
        value.path.get(self.n_shared..).unwrap_or_default()
    }

    pub(super) fn get(self, rest: &str) -> Option<&'a Value> {
        let found = self.values.binary_search_by(|value| self.rest(value).cmp(rest));
        self.values.get(found.ok()?)
    }

    pub(super) fn line(self) -> usize {
        self.values.iter().map(|value| value.line).min().unwrap_or(1)
    }

    /// The id or the name of an item.
    pub(super) fn name(self) -> Option<&'a str> {
        NAMING_KEYS.iter().find_map(|key| Some(&*self.get(key)?.text))
    }

    /// Equal for parts with equal values, wherever they stand.
    pub(super) fn fingerprint(self) -> u64 {
        let mut hash = Xxh3Default::new();
        for value in self.values {
            for piece in [self.rest(value), "\0", &value.text, "\0"] {
                hash.update(piece.as_bytes());
            }
            hash.update(&value.conversions.to_le_bytes());
        }
        hash.digest()
    }

    /// Takes the values at its start that are items of this list, and returns them as a part.
    pub(super) fn take_list(&mut self, list: &str) -> Part<'a> {
        let is_inside = |value: &&'a Value| {
            let index = self.rest(value).strip_prefix(list);
            let index = index.and_then(|rest| rest.strip_prefix('['));
            index.is_some_and(|index| index.starts_with(|c: char| c.is_ascii_digit()))
        };
        let (values, rest) = self
            .values
            .split_at(self.values.iter().take_while(is_inside).count());
        self.values = rest;
        Part {
            values,
            n_shared: self.n_shared + list.len(),
        }
    }

    /// The items of a list. `None` unless there are some, and they are numbered without a gap.
    pub(super) fn items(self) -> Option<Vec<Part<'a>>> {
        let place = |value: &'a Value| {
            let item = ItemPath::first(self.rest(value)).filter(|item| item.list.is_empty())?;
            Some((item.index, value.path.len() - item.rest.len()))
        };
        let (mut items, mut rest) = (Vec::new(), self.values);
        while let Some(first) = rest.first() {
            let (index, n_shared) = place(first)?;
            let path = first.path.get(..n_shared)?;
            let n_values = rest.iter().take_while(|it| it.path.starts_with(path)).count();
            let values;
            (values, rest) = rest.split_at(n_values);
            items.push((index, Part { values, n_shared }));
        }
        items.sort_unstable_by_key(|(index, _)| *index);
        let is_whole = !items.is_empty() && items.iter().map(|(index, _)| *index).eq(0..items.len());
        is_whole.then(|| items.into_iter().map(|(_, item)| item).collect())
    }
}
