//! The steps that lead from the keys of one text to those of another. A new item or document is one step for what it has,
//! and none for those that follow it.
//!
//! Steps only borrow, and are handed out one by one. So the memory does not grow with their number.

use std::collections::{HashMap, HashSet};
use std::time::Instant;

use super::document::{Document, Part};
use super::keys::Keys;
use super::pairing::{Counterpart, pair_items};
use super::paths::{ItemPath, NESTED_LISTS, after_mark, in_document, relaxed, renumbered};

/// What a step does.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum StepKind {
    /// A value comes, goes or changes.
    Key,
    /// An item goes, or comes in front of the old one with this index.
    Item(usize),
    /// Two documents have changed places, so that another value of a key wins.
    Precedence,
}

/// A key or an item that differs. Each array has the old side first.
#[derive(Clone, Copy)]
pub(super) struct Step<'a> {
    pub(super) kind: StepKind,
    /// The index of its document.
    pub(super) documents: [Option<usize>; 2],
    /// The path of the item that has it.
    pub(super) parents: [&'a str; 2],
    pub(super) parts: [Option<Part<'a>>; 2],
}

impl<'a> Step<'a> {
    /// The new side, or else the old one, and what that has.
    pub(super) fn shown(&self) -> (usize, Part<'a>) {
        let none = Part {
            values: &[],
            n_shared: 0,
        };
        let [before, after] = self.parts;
        after.map_or((0, before.unwrap_or(none)), |part| (1, part))
    }

    /// Its path in the old document. For a new item, that of the item in front of which it comes.
    pub(super) fn old_path(&self) -> String {
        self.path_below(self.parents[0], &|at| at.to_string())
    }

    /// Names it in its pair of documents: its path with the positions in both.
    pub(super) fn inner_selector(&self) -> String {
        let mut old = ItemPath::all(self.parents[0]).map(|item| item.index);
        let parent = renumbered(self.parents[1], &mut |item| match old.next() {
            Some(from) if from != item.index => format!("{from}~{}", item.index),
            _ => item.index.to_string(),
        });
        self.path_below(&parent, &|at| match self.parts[1] {
            Some(item) => format!("+{}", ItemPath::all(item.path()).last().map_or(0, |it| it.index)),
            None => format!("-{at}"),
        })
    }

    /// Names it in the texts.
    pub(super) fn selector(&self) -> String {
        let inner = self.inner_selector();
        let mark = match self.documents.map(|index| index.map(|index| index + 1)) {
            [_, Some(to)] if self.kind == StepKind::Precedence => format!("^{to}"),
            [Some(from), Some(to)] if from == to => return in_document(to - 1, &inner),
            [Some(from), Some(to)] => format!("{from}~{to}"),
            [None, to] => format!("+{}", to.unwrap_or_default()),
            [Some(from), None] => format!("-{from}"),
        };
        after_mark(&mark, &inner)
    }

    fn path_below(&self, parent: &str, position: &dyn Fn(usize) -> String) -> String {
        let (side, part) = self.shown();
        let rest = part.path().get(self.parents[side].len()..).unwrap_or_default();
        match (self.kind, rest.rsplit_once('[')) {
            (StepKind::Item(at), Some((list, _))) => format!("{parent}{list}[{}]", position(at)),
            _ => [parent, rest].concat(),
        }
    }
}

/// How the items of lists are matched.
#[derive(Clone, Copy, Debug)]
pub enum Items {
    /// The first with the first.
    ByPosition,
    /// By their names and values. After this time, items that stay may count as removed and added.
    ByIdentity(Option<Instant>),
}

/// Hands out all steps, given the counterpart of each new document. The steps in one list are in its order.
pub(super) fn each_step<'a>(
    [before, after]: [&'a Keys; 2],
    counterparts: &[Option<usize>],
    items: Items,
    take: &mut dyn FnMut(Step<'a>),
) {
    let (depth, deadline) = match items {
        Items::ByIdentity(deadline) if before.has_movable_items && after.has_movable_items => {
            (NESTED_LISTS, deadline)
        }
        _ => (0, None),
    };
    let (before, after) = (before.documents(), after.documents());
    let kept: HashSet<_> = counterparts.iter().flatten().collect();
    let removed = (0..before.len()).filter(|from| !kept.contains(from));
    let pairs = counterparts.iter().zip(0..).map(|(from, to)| [*from, Some(to)]);
    for documents in pairs.chain(removed.map(|from| [Some(from), None])) {
        let whole = |all: &'a [Document], index: Option<usize>| Part {
            values: index.map_or(&[], |index| &all[index].values),
            n_shared: 0,
        };
        let mut walk = Walk {
            documents,
            deadline,
            take,
            counterparts: None,
        };
        walk.compare([whole(before, documents[0]), whole(after, documents[1])], depth);
    }
    if !counterparts.iter().flatten().is_sorted() {
        overtakings(after, counterparts, take);
    }
}

/// For the path of each item of a new document that the old one has too: its path there.
pub(super) type Counterparts<'a> = HashMap<&'a str, (&'a str, Counterpart)>;

pub(super) fn counterparts_of<'a>(
    before: &'a Document,
    after: &'a Document,
    deadline: Option<Instant>,
) -> Counterparts<'a> {
    let mut walk = Walk {
        documents: [None; 2],
        deadline,
        take: &mut |_| {},
        counterparts: Some(HashMap::new()),
    };
    walk.compare([before.whole(), after.whole()], NESTED_LISTS);
    walk.counterparts.unwrap_or_default()
}

/// Goes through one pair of documents.
struct Walk<'a, 'f> {
    documents: [Option<usize>; 2],
    deadline: Option<Instant>,
    take: &'f mut dyn FnMut(Step<'a>),
    counterparts: Option<Counterparts<'a>>,
}

impl<'a> Walk<'a, '_> {
    fn step(&mut self, kind: StepKind, parents: [&'a str; 2], parts: [Option<Part<'a>>; 2]) {
        (self.take)(Step {
            kind,
            documents: self.documents,
            parents,
            parts,
        });
    }

    /// Both sides are in the order of their paths, so one pass does.
    fn compare(&mut self, mut sides: [Part<'a>; 2], depth: usize) {
        let parents = sides.map(Part::path);
        while let Some(next) = next_path(sides) {
            let Some(ItemPath { list, .. }) = ItemPath::first(next).filter(|_| depth > 0) else {
                self.compare_first(parents, &mut sides);
                continue;
            };
            let mut lists = sides.each_mut().map(|side| side.take_list(list));
            match lists.map(Part::items) {
                [Some(old), Some(new)] => self.compare_items(parents, &old, &new, depth - 1),
                _ => while self.compare_first(parents, &mut lists) {},
            }
        }
    }

    /// Compares the values with the first path, and takes them out. False when there are none.
    fn compare_first(&mut self, parents: [&'a str; 2], sides: &mut [Part<'a>; 2]) -> bool {
        let Some(next) = next_path(*sides) else {
            return false;
        };
        let values = sides.each_mut().map(|side| {
            let (first, rest) = side.values.split_first()?;
            (side.rest(first) == next).then(|| {
                side.values = rest;
                first
            })
        });
        if !matches!(values, [Some(old), Some(new)] if old.reads_as(new)) {
            self.step(StepKind::Key, parents, values.map(|value| value.map(Part::of)));
        }
        true
    }

    /// An item that has moved is removed and added, because the order of a list counts.
    fn compare_items(&mut self, parents: [&'a str; 2], old: &[Part<'a>], new: &[Part<'a>], depth: usize) {
        let counterparts = pair_items(old, new, self.deadline);
        let staying =
            |counterpart: &Option<Counterpart>| counterpart.filter(|it| !it.has_moved).map(|it| it.index);
        let ends = counterparts.iter().enumerate();
        let ends = ends.filter_map(|(to, counterpart)| Some((staying(counterpart)?, to)));
        let (mut n_old, mut n_new) = (0, 0);
        for (from, to) in ends.chain([(old.len(), new.len())]) {
            for (item, index) in old[n_old..from].iter().zip(n_old..) {
                self.step(StepKind::Item(index), parents, [Some(*item), None]);
            }
            for item in &new[n_new..to] {
                self.step(StepKind::Item(from), parents, [None, Some(*item)]);
            }
            if let (Some(before), Some(after)) = (old.get(from), new.get(to)) {
                self.compare([*before, *after], depth);
            }
            (n_old, n_new) = (from + 1, to + 1);
        }
        for (item, counterpart) in new.iter().zip(counterparts) {
            let (Some(counterpart), Some(all)) = (counterpart, &mut self.counterparts) else {
                continue;
            };
            all.insert(item.path(), (old[counterpart.index].path(), counterpart));
            if counterpart.has_moved {
                self.compare([old[counterpart.index], *item], depth);
            }
        }
    }
}

fn next_path<'a>(sides: [Part<'a>; 2]) -> Option<&'a str> {
    let firsts = sides.map(|side| side.values.first().map(|first| side.rest(first)));
    firsts.into_iter().flatten().min()
}

/// What a document gives to a key or a list.
#[derive(Clone, Copy)]
struct Claim<'a> {
    old_index: usize,
    fingerprint: u64,
    part: Part<'a>,
}

/// Hands out the keys that a document now sets after one with another value, which it used to come before. Profiles do not
/// matter: several can be active, and the bootstrap context of Spring Cloud Alibaba reads all documents.
fn overtakings<'a>(after: &'a [Document], counterparts: &[Option<usize>], take: &mut dyn FnMut(Step<'a>)) {
    // For each key, the claim that used to come last, and the last one with another value.
    let mut strongest = HashMap::<String, Vec<Claim<'a>>>::new();
    for ((document, counterpart), to) in after.iter().zip(counterparts).zip(0..) {
        let (Some(old_index), mut rest) = (*counterpart, document.whole()) else {
            continue;
        };
        while let Some((first, others)) = rest.values.split_first() {
            // Spring takes a list from one document only.
            let part = match ItemPath::first(&first.path) {
                Some(item) => rest.take_list(item.list),
                None => {
                    rest.values = others;
                    Part::of(first)
                }
            };
            if first.is_condition() {
                continue;
            }
            let own = Claim {
                old_index,
                fingerprint: part.fingerprint(),
                part,
            };
            let claims = strongest.entry(relaxed(part.path())).or_default();
            let is_overtaken =
                |it: &&Claim<'_>| it.old_index > old_index && it.fingerprint != own.fingerprint;
            if let Some(former) = claims.iter().find(is_overtaken) {
                take(Step {
                    kind: StepKind::Precedence,
                    documents: [Some(old_index), Some(to)],
                    parents: ["", ""],
                    parts: [Some(former.part), Some(part)],
                });
            }
            let place = claims.partition_point(|it| it.old_index > old_index);
            claims.insert(place, own);
            claims.dedup_by_key(|it| it.fingerprint);
            claims.truncate(2);
        }
    }
}
