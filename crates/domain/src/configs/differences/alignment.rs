//! Finds the items of two lists that belong together, so that a new item is one change, and not one of each later item.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::time::Instant;

use super::keys::{Keys, is_at_level};
use crate::configs::line_diff::align;

/// Largest number of lists in each other whose items are aligned. Deeper ones are compared by position.
const NESTED_LISTS: usize = 8;
/// The keys that name an item, in the order of their preference.
const NAMING_KEYS: [&str; 2] = [".id", ".name"];

#[derive(Clone, Copy)]
pub(super) struct Leaf<'a> {
    pub(super) value: &'a str,
    pub(super) line: usize,
}

/// The values in a text or an item, by the rest of their paths.
pub(super) type Leaves<'a> = BTreeMap<&'a str, Leaf<'a>>;

/// The path of one thing in both texts.
#[derive(Default)]
pub(super) struct Paths {
    pub(super) before: String,
    pub(super) after: String,
    /// The path with the positions in both.
    pub(super) selector: String,
}

impl Paths {
    fn key(&self, rest: &str) -> Paths {
        Paths {
            before: format!("{}{rest}", self.before),
            after: format!("{}{rest}", self.after),
            selector: format!("{}{rest}", self.selector),
        }
    }

    fn item(&self, before: usize, after: usize, selector: &str) -> Paths {
        Paths {
            before: format!("{}[{before}]", self.before),
            after: format!("{}[{after}]", self.after),
            selector: format!("{}[{selector}]", self.selector),
        }
    }
}

/// A key or an item that differs. The path before a new item is that of the item in front of which it comes.
pub(super) struct Step<'a> {
    pub(super) paths: Paths,
    pub(super) is_item: bool,
    pub(super) before: Leaves<'a>,
    pub(super) after: Leaves<'a>,
}

/// What leads from one text to another.
pub(super) struct Alignment<'a> {
    /// The items of a list are in their order.
    pub(super) steps: Vec<Step<'a>>,
    /// For each item of the second text, its path in the first one. A new item has a path that the first one lacks.
    pub(super) origins: HashMap<String, String>,
    deadline: Option<Instant>,
}

impl<'a> Alignment<'a> {
    /// After `deadline`, equal items may count as removed and added.
    pub(super) fn of(before: &'a Keys, after: &'a Keys, deadline: Option<Instant>) -> Self {
        let mut alignment = Alignment {
            steps: Vec::new(),
            origins: HashMap::new(),
            deadline,
        };
        let depth = if before.has_movable_items && after.has_movable_items {
            NESTED_LISTS
        } else {
            0
        };
        let [before, after] = [before, after].map(|keys| {
            let values = keys.values.iter();
            values
                .map(|(path, (value, line))| (path.as_str(), Leaf { value, line: *line }))
                .collect()
        });
        alignment.compare(&Paths::default(), &before, &after, depth);
        alignment
    }

    fn compare(&mut self, at: &Paths, before: &Leaves<'a>, after: &Leaves<'a>, depth: usize) {
        let (mut old_lists, new_lists) = (lists_in(before), lists_in(after));
        old_lists.retain(|list, _| depth > 0 && new_lists.contains_key(list));
        for (list, new) in &new_lists {
            if let Some(old) = old_lists.get(list) {
                self.compare_items(&at.key(list), old, new, depth - 1);
            }
        }
        for rest in before
            .keys()
            .chain(after.keys().filter(|rest| !before.contains_key(*rest)))
        {
            let [old, new] = [before, after].map(|side| side.get(rest).copied());
            let is_aligned = ItemPath::first(rest).is_some_and(|item| old_lists.contains_key(item.list));
            if !is_aligned && old.map(|leaf| leaf.value) != new.map(|leaf| leaf.value) {
                let [before, after] = [old, new].map(|leaf| Leaves::from_iter(leaf.map(|leaf| ("", leaf))));
                self.steps.push(Step {
                    paths: at.key(rest),
                    is_item: false,
                    before,
                    after,
                });
            }
        }
    }

    fn compare_items(&mut self, list: &Paths, old: &[Leaves<'a>], new: &[Leaves<'a>], depth: usize) {
        let names = names_of(old, new);
        let [old_names, new_names] = names
            .each_ref()
            .map(|names| Vec::from_iter(names.iter().map(String::as_str)));
        let (mut old, mut new) = (old.iter().enumerate(), new.iter().enumerate());
        let mut n_old = 0;
        for run in align(&old_names, &new_names, self.deadline) {
            let (old, new) = (
                old.by_ref().take(run.old_range().len()),
                new.by_ref().take(run.new_range().len()),
            );
            n_old += old.len();
            if old.len() == new.len() {
                for ((from, before), (to, after)) in old.zip(new) {
                    let selector = if from == to {
                        to.to_string()
                    } else {
                        format!("{from}~{to}")
                    };
                    let paths = list.item(from, to, &selector);
                    self.compare(&paths, before, after, depth);
                    self.origins.insert(paths.after, paths.before);
                }
                continue;
            }
            self.steps.extend(old.map(|(from, item)| Step {
                paths: list.item(from, from, &format!("-{from}")),
                is_item: true,
                before: item.clone(),
                after: Leaves::new(),
            }));
            for (to, item) in new {
                let paths = list.item(n_old, to, &format!("+{to}"));
                self.origins.insert(paths.after.clone(), paths.selector.clone());
                self.steps.push(Step {
                    paths,
                    is_item: true,
                    before: Leaves::new(),
                    after: item.clone(),
                });
            }
        }
    }
}

/// What tells the items apart: the value of a key that differs between all items of each list, or else all values.
fn names_of(old: &[Leaves<'_>], new: &[Leaves<'_>]) -> [Vec<String>; 2] {
    let by_key = |items: &[Leaves<'_>], key: &str| {
        let names: Option<Vec<_>> = items
            .iter()
            .map(|item| Some(item.get(key)?.value.to_owned()))
            .collect();
        names.filter(|names| names.iter().collect::<HashSet<_>>().len() == names.len())
    };
    let whole = |item: &Leaves<'_>| {
        item.iter()
            .flat_map(|(rest, leaf)| [*rest, "\0", leaf.value, "\0"])
            .collect()
    };
    let first = old
        .first()
        .and_then(|item| item.iter().min_by_key(|(_, leaf)| leaf.line));
    let mut keys = NAMING_KEYS.into_iter().chain(first.map(|(key, _)| *key));
    keys.find_map(|key| Some([by_key(old, key)?, by_key(new, key)?]))
        .unwrap_or_else(|| [old, new].map(|items| items.iter().map(whole).collect()))
}

/// The outermost lists whose items are numbered without a gap.
fn lists_in<'a>(leaves: &Leaves<'a>) -> BTreeMap<&'a str, Vec<Leaves<'a>>> {
    let mut lists = BTreeMap::<&str, BTreeMap<usize, Leaves<'a>>>::new();
    for (path, leaf) in leaves {
        if let Some(ItemPath { list, index, rest }) = ItemPath::first(path) {
            lists
                .entry(list)
                .or_default()
                .entry(index)
                .or_default()
                .insert(rest, *leaf);
        }
    }
    lists.retain(|_, items| items.keys().copied().eq(0..items.len()));
    lists
        .into_iter()
        .map(|(list, items)| (list, items.into_values().collect()))
        .collect()
}

/// A path that is split at the number of an item.
pub(super) struct ItemPath<'a> {
    pub(super) list: &'a str,
    pub(super) index: usize,
    pub(super) rest: &'a str,
}

impl<'a> ItemPath<'a> {
    fn first(path: &'a str) -> Option<Self> {
        Self::all(path).next()
    }

    /// The splits at which items may be aligned, from the outermost one.
    pub(super) fn all(path: &'a str) -> impl Iterator<Item = Self> {
        let splits = path.match_indices('[').filter_map(|(at, _)| {
            let inner = path.get(at + 1..)?;
            let (digits, rest) = inner.split_at(inner.find(|c: char| !c.is_ascii_digit())?);
            Some(ItemPath {
                list: path.get(..at)?,
                index: digits
                    .parse()
                    .ok()
                    .filter(|_| digits == "0" || !digits.starts_with('0'))?,
                rest: rest.strip_prefix(']').filter(|rest| is_at_level(rest))?,
            })
        });
        splits.take(NESTED_LISTS)
    }
}
