//! Merges the blocks of three versions. Each array has the base, mine and theirs.

use std::collections::{HashMap, HashSet};

use super::super::keys::Keys;
use super::super::listing::WIDTH;
use super::super::paths::in_document;
use super::block::{Block, Layout, Piece};
use super::decisions::{Choice, Conflict, Decisions, winner};
use crate::configs::line_search::cut;

/// One block in each version that has it.
type Versions<'b, 'a> = [Option<&'b Block<'a>>; 3];

pub(super) struct Combiner<'c> {
    kind: &'c str,
    keys: &'c [Keys; 3],
    pub(super) decisions: Decisions<'c>,
    /// The version that was chosen for the block with an identity.
    pub(super) chosen: HashMap<String, usize>,
}

/// The identity of something inside a block.
pub(super) fn below(parent: &str, own: &str) -> String {
    match own.is_empty() {
        true => parent.to_owned(),
        false => format!("{parent}.{own}"),
    }
}

impl<'c> Combiner<'c> {
    pub(super) fn new(kind: &'c str, keys: &'c [Keys; 3], decisions: Decisions<'c>) -> Self {
        Combiner {
            kind,
            keys,
            decisions,
            chosen: HashMap::new(),
        }
    }

    /// The merged block, unless it is removed. `parent` and `line` are the identity of its parent, and their line of that.
    pub(super) fn merge<'a>(
        &mut self,
        versions: Versions<'_, 'a>,
        parent: &str,
        line: usize,
    ) -> Option<Block<'a>> {
        let line = versions[2].map_or(line, |theirs| theirs.place.2);
        let comments = versions.map(|block| block.map(|block| block.comment.text.trim()));
        let is_kept_by_both = versions[1].is_some() && versions[2].is_some();
        // Whoever removes a block would remove a new comment above it too.
        let settled = winner(versions)
            .filter(|it| is_kept_by_both || versions[*it].is_some() || winner(comments).is_some());
        let mut merged = match settled {
            Some(version) => versions[version]?.clone(),
            None => match plan(versions) {
                Some(plan) => self.merge_children(versions, plan, parent, line)?,
                None => self.choose(versions, parent, line)?.clone(),
            },
        };
        if is_kept_by_both {
            merged.comment = self.merge_comments(versions, |block| &block.comment, line);
        }
        Some(merged)
    }

    fn merge_children<'a>(
        &mut self,
        versions: Versions<'_, 'a>,
        Plan { frame, children }: Plan<'_, 'a>,
        parent: &str,
        line: usize,
    ) -> Option<Block<'a>> {
        let identity = below(parent, &frame.identity);
        let children = children
            .into_iter()
            .filter_map(|child| self.merge(child, &identity, line));
        let children = Vec::from_iter(children);
        let tail = match frame.layout {
            Layout::Commas => versions
                [winner(shaped_like(frame, versions).map(|it| Some(&it?.tail))).unwrap_or(2)]?
            .tail
            .clone(),
            _ => self.merge_comments(versions, |block| &block.tail, line),
        };
        let indents = shaped_like(frame, versions).map(|block| Some(block?.indent));
        let is_outermost =
            frame.layout == Layout::Documents || (self.kind == "json" && frame.place.1.is_empty());
        (is_outermost || !children.is_empty()).then(|| Block {
            id: frame.id.clone(),
            identity: frame.identity.clone(),
            key: frame.key.clone(),
            place: frame.place.clone(),
            comment: Piece::default(),
            head: frame.head.clone(),
            indent: match frame.head.text.ends_with("- ") {
                true => frame.indent,
                false => indents[winner(indents).unwrap_or(2)].unwrap_or_default(),
            },
            children,
            tail,
            ..*frame
        })
    }

    /// Asks which version of a whole block stays.
    fn choose<'b, 'a>(
        &mut self,
        versions: Versions<'b, 'a>,
        parent: &str,
        line: usize,
    ) -> Option<&'b Block<'a>> {
        let (kind, keys) = (self.kind, self.keys);
        let shows_comments = versions[1].is_none() || versions[2].is_none();
        let text_of = |block: &Block<'_>| {
            let text = block.text(kind).unwrap_or_default();
            let comment = if shows_comments { &*block.comment.text } else { "" };
            let gap = if text.starts_with('\n') {
                String::new()
            } else {
                format!("\n{}", " ".repeat(block.head.column))
            };
            [comment, &gap, &text].concat().trim_matches('\n').to_owned()
        };
        let describe = || conflict(keys, versions, line, versions.map(|block| block.map(text_of)));
        let version = match self.decisions.next(false, &describe) {
            Choice::Theirs => 2,
            _ => 1,
        };
        let identities = versions
            .iter()
            .flatten()
            .map(|block| below(parent, &block.identity));
        self.chosen.extend(identities.map(|identity| (identity, version)));
        versions[version]
    }

    /// Merges comments and empty lines. Both authors have the block.
    fn merge_comments<'a>(
        &mut self,
        versions: Versions<'_, 'a>,
        part: for<'b> fn(&'b Block<'a>) -> &'b Piece<'a>,
        line: usize,
    ) -> Piece<'a> {
        let pieces = versions.map(|block| block.map(part).cloned().unwrap_or_default());
        let texts = pieces.each_ref().map(|piece| &*piece.text);
        if let Some(version) = winner(texts).or_else(|| winner(texts.map(str::trim))) {
            return pieces[version].clone();
        }
        let keys = self.keys;
        let describe = || {
            conflict(
                keys,
                versions,
                line,
                texts.map(|it| Some(it.trim_matches('\n').to_owned())),
            )
        };
        let allows_both = texts[1].starts_with('\n');
        match self.decisions.next(allows_both, &describe) {
            Choice::Mine => pieces[1].clone(),
            Choice::Theirs => pieces[2].clone(),
            Choice::Both => Piece {
                text: [texts[2].trim_end_matches('\n'), texts[1]].concat().into(),
                column: pieces[2].column,
            },
        }
    }
}

fn conflict(
    keys: &[Keys; 3],
    versions: Versions<'_, '_>,
    line: usize,
    texts: [Option<String>; 3],
) -> Conflict {
    let shown = [2, 1]
        .into_iter()
        .find_map(|it| Some((&keys[it], &versions[it]?.place)));
    Conflict {
        path: shown.map(|(_, (index, path, _))| cut(&in_document(*index, path), 0, WIDTH)),
        label: shown.and_then(|(keys, (index, path, _))| keys.documents().get(*index)?.label(path)),
        line,
        texts: texts.map(Option::unwrap_or_default),
        allows_both: false,
    }
}

/// How a block is merged child by child.
struct Plan<'b, 'a> {
    /// The version that gives the head.
    frame: &'b Block<'a>,
    /// In their merged order.
    children: Vec<Versions<'b, 'a>>,
}

/// The versions whose children are written like those of `model`.
fn shaped_like<'b, 'a>(model: &Block<'_>, versions: Versions<'b, 'a>) -> Versions<'b, 'a> {
    versions
        .map(|block| block.filter(|it| (it.layout, it.is_ordered()) == (model.layout, model.is_ordered())))
}

/// `None` when the author must choose one version of the whole block.
fn plan<'b, 'a>(versions: Versions<'b, 'a>) -> Option<Plan<'b, 'a>> {
    let (mine, theirs) = (versions[1]?, versions[2]?);
    let shaped = shaped_like(theirs, versions);
    shaped[1].filter(|_| mine.layout != Layout::Leaf)?;
    // An edit must not land on another item that has taken the place of its own.
    if (mine.is_doubtful || theirs.is_doubtful) && versions[0].is_some() {
        return None;
    }
    let heads = shaped.map(|block| block.map(|block| &block.head));
    let frame = versions[winner(heads).or_else(|| winner(heads.map(|it| it.map(|it| it.text.trim()))))?]?;
    let siblings = versions.map(|block| block.map_or(&[][..], |block| &block.children));
    let places = siblings.map(|blocks| -> HashMap<&str, usize> {
        blocks.iter().map(|block| block.id.as_str()).zip(0..).collect()
    });
    let keeps_order = |version: usize, of: usize| {
        let known = siblings[version]
            .iter()
            .filter(|it| places[0].contains_key(&*it.id));
        known.filter_map(|it| places[of].get(&*it.id)).is_sorted()
    };
    let is_reordered_twice = !keeps_order(1, 0) && !keeps_order(2, 0) && !keeps_order(1, 2);
    if theirs.is_ordered() && (is_reordered_twice || replace_same_item(siblings, &places)) {
        return None;
    }
    let (leading, other) = if keeps_order(2, 0) && !keeps_order(1, 0) {
        (1, 2)
    } else {
        (2, 1)
    };
    // What only the other version has comes after its predecessor there, and after what the leading one has added to that.
    let mut followers = vec![Vec::new(); siblings[leading].len() + 1];
    let is_new = |it: &&Block<'_>| !places[0].contains_key(&*it.id) && !places[other].contains_key(&*it.id);
    let after_new = |start: usize| start + siblings[leading][start..].iter().take_while(is_new).count();
    let mut slot = after_new(0);
    for block in siblings[other] {
        match places[leading].get(&*block.id) {
            Some(place) => slot = after_new(place + 1),
            None => followers[slot].push(block),
        }
    }
    let own = siblings[leading].iter().map(Some).chain([None]);
    let order = followers
        .into_iter()
        .zip(own)
        .flat_map(|(before, own)| before.into_iter().chain(own));
    let in_each = |block: &Block<'_>| [0, 1, 2].map(|it| siblings[it].get(*places[it].get(&*block.id)?));
    Some(Plan {
        frame,
        children: order.map(in_each).collect(),
    })
}

/// True when both authors have put other items in the place of one without a name. These may be two edits of that item.
fn replace_same_item(siblings: [&[Block<'_>]; 3], places: &[HashMap<&str, usize>; 3]) -> bool {
    let filled = |version: usize| {
        let (mut next, mut gaps) = (0, HashSet::new());
        for block in siblings[version] {
            match places[0].get(&*block.id) {
                Some(place) => next = place + 1,
                None if places[3 - version].contains_key(&*block.id) => {}
                None => gaps.extend([next]),
            }
        }
        gaps
    };
    let is_gone = |block: &Block<'_>| places[1..].iter().all(|it| !it.contains_key(&*block.id));
    let (mine, theirs) = (filled(1), filled(2));
    let mut replaced = mine
        .intersection(&theirs)
        .filter_map(|place| siblings[0].get(*place));
    replaced.any(|block| block.key.is_none() && !block.is_named && is_gone(block))
}
