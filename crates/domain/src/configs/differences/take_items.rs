//! Takes over chosen changes, also where the items of a list have shifted: first keys, then new items, then removals.

use std::collections::{HashMap, HashSet};
use std::time::Instant;

use super::alignment::{Alignment, ItemPath, Step};
use super::keys::Keys;
use super::outline::{self, Entry};
use super::take_over::{Placement, cut, edited, has_values, take_over, take_renamed};
use super::tree::Values;
use super::{Typed, values};
use crate::configs::line_search::plain;

/// As [`take_over`], but also for the selectors of the changes from `target` to `source`. Beside one that is no plain path,
/// all must be such selectors.
pub fn take_changes(
    target: Typed<'_>,
    source: Typed<'_>,
    selectors: &[String],
    deadline: Option<Instant>,
) -> Option<String> {
    let (ours, theirs) = (Keys::of(target).ok()?, Keys::of(source).ok()?);
    let Alignment {
        mut steps, origins, ..
    } = Alignment::of(&ours, &theirs, deadline);
    let chosen: HashSet<_> = selectors.iter().collect();
    steps.retain(|step| chosen.contains(&step.paths.selector));
    if steps.iter().all(|step| step.paths.selector == step.paths.before) {
        return take_over(target, source, selectors);
    }
    if steps.len() != chosen.len() {
        return None;
    }
    let (items, keys): (Vec<_>, Vec<_>) = steps.into_iter().partition(|step| step.is_item);
    let (added, removed): (Vec<_>, Vec<_>) = items.into_iter().partition(|step| step.before.is_empty());
    let in_target = |path: &str| {
        let origin = |item: ItemPath<'_>| {
            Some(format!(
                "{}{}",
                origins.get(path.strip_suffix(item.rest)?)?,
                item.rest
            ))
        };
        ItemPath::all(path)
            .filter_map(origin)
            .last()
            .unwrap_or_else(|| path.to_owned())
    };
    let keys = Vec::from_iter(keys.into_iter().map(|step| step.paths.before));
    let (kind, text) = (target.kind, take_renamed(target, source, &keys, &in_target)?);
    let places = Positions::of(added.iter().map(|step| &step.paths.before));
    let text = with_items(Typed { kind, text: &text }, source, &added, &places)?;
    let removed = Vec::from_iter(
        removed
            .iter()
            .map(|step| places.after_insertion(&step.paths.before)),
    );
    without_items(Typed { kind, text: &text }, &Positions::of(removed.iter()))
}

fn with_items(
    target: Typed<'_>,
    source: Typed<'_>,
    added: &[Step<'_>],
    places: &Positions<'_>,
) -> Option<String> {
    let source_text = plain(source.text);
    let outlines = [
        outline::of(target.kind, target.text)?,
        outline::of(source.kind, &source_text)?,
    ];
    let [ours, theirs] = outlines.each_ref().map(|outline| -> HashMap<&str, &Entry> {
        outline
            .all()
            .into_iter()
            .map(|entry| (entry.path.as_str(), entry))
            .collect()
    });
    let present = values(target.kind, target.text)?.into_iter();
    let mut expected: Values = present
        .map(|(path, value)| (places.after_insertion(&path), value))
        .collect();
    let (mut edits, mut n_added) = (Vec::new(), HashMap::<&str, usize>::new());
    for step in added {
        let ItemPath { list, index, .. } = ItemPath::all(&step.paths.before).last()?;
        let placement = Placement {
            target: target.text,
            parent: ours.get(list)?,
            index,
        };
        edits.push(placement.insert(&source_text, theirs.get(step.paths.after.as_str())?, &|_| false)?);
        let n_earlier = n_added.entry(list).or_default();
        let item = format!("{}[{}]", places.after_insertion(list), index + *n_earlier);
        *n_earlier += 1;
        for (rest, leaf) in &step.after {
            expected.insert(format!("{item}{rest}"), (leaf.value.to_owned(), leaf.line));
        }
    }
    edits.sort_by_key(|(bytes, _)| bytes.start);
    edited(target.text, 0..target.text.len(), edits).filter(|text| has_values(target.kind, text, expected))
}

fn without_items(Typed { kind, text }: Typed<'_>, removed: &Positions<'_>) -> Option<String> {
    let mut cuts = Vec::new();
    cut(
        text,
        &outline::of(kind, text)?,
        &|path| removed.covers(path),
        &mut cuts,
    )?;
    let kept = values(kind, text)?
        .into_iter()
        .filter(|(path, _)| !removed.covers(path));
    let expected = kept
        .map(|(path, value)| (removed.after_removal(&path), value))
        .collect();
    edited(text, 0..text.len(), cuts).filter(|text| has_values(kind, text, expected))
}

/// Ascending positions in lists, by the path of the list.
struct Positions<'a>(HashMap<&'a str, Vec<usize>>);

impl<'a> Positions<'a> {
    fn of(items: impl Iterator<Item = &'a String>) -> Self {
        let mut lists = HashMap::<_, Vec<_>>::new();
        for item in items.filter_map(|path| ItemPath::all(path).last()) {
            lists.entry(item.list).or_default().push(item.index);
        }
        Positions(lists)
    }

    fn in_list(&self, item: &ItemPath<'_>) -> &[usize] {
        self.0.get(item.list).map_or(&[], Vec::as_slice)
    }

    fn covers(&self, path: &str) -> bool {
        ItemPath::all(path).any(|item| self.in_list(&item).binary_search(&item.index).is_ok())
    }

    fn after_insertion(&self, path: &str) -> String {
        renumbered(path, &|item| {
            item.index + self.in_list(item).partition_point(|at| *at <= item.index)
        })
    }

    fn after_removal(&self, path: &str) -> String {
        renumbered(path, &|item| {
            item.index
                .saturating_sub(self.in_list(item).partition_point(|at| *at < item.index))
        })
    }
}

fn renumbered(path: &str, position: &dyn Fn(&ItemPath<'_>) -> usize) -> String {
    let (mut done, mut rest) = (String::new(), path);
    for item in ItemPath::all(path) {
        let between = item.list.get(path.len() - rest.len()..).unwrap_or_default();
        done = format!("{done}{between}[{}]", position(&item));
        rest = item.rest;
    }
    done + rest
}

#[cfg(test)]
mod tests {
    use super::super::KeyChanges;
    use super::*;

    fn selectors(kind: &str, before: &str, after: &str) -> Vec<String> {
        let [before, after] = [before, after].map(|text| Keys::of(Typed { kind, text }).unwrap());
        let listed = KeyChanges::between(&before, &after, None).listed;
        listed.into_iter().map(|change| change.selector).collect()
    }

    fn taken(kind: &str, target: &str, source: &str, chosen: &[String]) -> Option<String> {
        take_changes(
            Typed { kind, text: target },
            Typed { kind, text: source },
            chosen,
            None,
        )
    }

    fn routes(ids: &str) -> String {
        let route = |id| format!("  - id: {id}\n    uri: lb://{id}\n    predicates:\n      - Path=/{id}\n");
        format!("routes:\n{}", String::from_iter(ids.split(' ').map(route)))
    }

    #[test]
    fn one_item_comes_or_goes_at_each_position() {
        let short = routes("cart pay");
        for (n, ids) in ["new cart pay", "cart new pay", "cart pay new"]
            .into_iter()
            .enumerate()
        {
            let long = routes(ids);
            for (sign, target, source) in [('+', &short, &long), ('-', &long, &short)] {
                let all = selectors("yaml", target, source);
                assert_eq!(all, [format!("routes[{sign}{n}]")]);
                assert_eq!(taken("yaml", target, source, &all).as_ref(), Some(source));
            }
        }
    }

    #[test]
    fn a_key_stays_with_its_item_and_a_plain_path_with_its_position() {
        let (target, source) = (
            routes("cart pay"),
            routes("new cart pay").replace("lb://pay", "x"),
        );
        assert_eq!(
            selectors("yaml", &target, &source),
            ["routes[+0]", "routes[1~2].uri"]
        );
        for (selector, uri) in [("routes[1~2].uri", "x"), ("routes[1].uri", "lb://cart")] {
            assert_eq!(
                taken("yaml", &target, &source, &[selector.into()]),
                Some(target.replace("lb://pay", uri))
            );
        }
        assert_eq!(
            taken(
                "yaml",
                &target,
                &source,
                &["routes[+0]".into(), "routes[1].uri".into()]
            ),
            None
        );
    }

    #[test]
    fn each_choice_can_be_taken_and_all_together_give_the_source() {
        for (kind, left, right) in [
            (
                "yaml",
                "l:\n- id: gone\n- id: a\n  v: 1 # c\n  in:\n  - p\nf: [x, y]\n",
                "l:\n    - id: a\n      w: 2\n      in: [o, p, q]\n    - id: b\n    - id: c\nf:\n- w\n- x\n- y\n",
            ),
            (
                "json",
                "[\n  {\"resource\": \"a\",\n   \"z\": [1, 2]},\n  {\"resource\": \"b\"}\n]",
                r#"[{"resource":"m"},{"resource":"n"},{"resource":"a","z":[2,3],"s":1}]"#,
            ),
        ] {
            for (target, source) in [(left, right), (right, left)] {
                let all = selectors(kind, target, source);
                assert!(all.len() >= 6, "{all:?}");
                for choice in 0..1_u32 << all.len() {
                    let chosen = all.iter().enumerate().filter(|(n, _)| choice >> n & 1 == 1);
                    let chosen = Vec::from_iter(chosen.map(|(_, selector)| selector.clone()));
                    let result = taken(kind, target, source, &chosen)
                        .unwrap_or_else(|| panic!("{chosen:?} into {target}"));
                    assert_eq!(
                        selectors(kind, &result, source).is_empty(),
                        chosen == all,
                        "{chosen:?}"
                    );
                }
            }
        }
    }
}
