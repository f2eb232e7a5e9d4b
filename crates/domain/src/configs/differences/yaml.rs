//! The values in a text of YAML or JSON. Aliases and `<<` are resolved; scalars stay as they are written.

use std::collections::{BTreeMap, HashMap};
use std::rc::Rc;

use granit_parser::{Event, Parser, ScalarStyle};

use super::tree::{Budget, Contents, Tree, Values, literal_key, string};
use crate::configs::syntax::json_comments;
use crate::configs::syntax::yaml_input::TightComments;

/// A mapping or a list whose end has not come yet. Keys and values of a mapping take turns.
struct Open {
    anchor: usize,
    line: usize,
    is_mapping: bool,
    items: Vec<Rc<Tree>>,
}

pub(super) fn of_yaml(text: &str) -> Option<Values> {
    values(text, false)
}

pub(super) fn of_json(text: &str) -> Option<Values> {
    values(&json_comments::blanked(text), true)
}

fn values(text: &str, is_json: bool) -> Option<Values> {
    let (mut values, mut budget, mut n_documents) = (Values::new(), Budget::new(), 0);
    let (mut open, mut anchors) = (Vec::<Open>::new(), HashMap::<usize, Rc<Tree>>::new());
    for next in Parser::new(TightComments::new(text)) {
        let (event, span) = next.ok()?;
        let (mut anchor, line) = (event.anchor_id().unwrap_or_default(), span.start.line());
        budget.pay(0)?;
        let tree = match &event {
            Event::MappingStart { .. } | Event::SequenceStart { .. } => {
                open.push(Open {
                    anchor,
                    line,
                    is_mapping: matches!(event, Event::MappingStart { .. }),
                    items: Vec::new(),
                });
                continue;
            }
            Event::MappingEnd { .. } | Event::SequenceEnd { .. } => {
                let closed = open.pop()?;
                anchor = closed.anchor;
                let contents = match closed.is_mapping {
                    true => Contents::Map(mapping(&closed.items, is_json, &mut budget)?),
                    false => Contents::List(closed.items),
                };
                Tree::new(contents, closed.line)?
            }
            Event::Scalar {
                value, style, tag, ..
            } => {
                let is_key = open
                    .last()
                    .is_some_and(|open| open.is_mapping && open.items.len() % 2 == 0);
                let text = match (is_key, matches!(style, ScalarStyle::Plain { .. }), tag) {
                    (true, ..) if is_json => literal_key(value),
                    (true, ..) => value.to_string(),
                    (_, _, Some(tag)) => format!("{tag} {value}"),
                    (_, true, _) if matches!(&**value, "" | "~") => "null".to_owned(),
                    (_, true, _) => value.to_string(),
                    _ => string(value),
                };
                Tree::new(Contents::Scalar(text), line)?
            }
            Event::Alias { anchor_id, .. } => {
                anchor = 0;
                anchors.get(anchor_id)?.clone()
            }
            _ => continue,
        };
        if anchor != 0 {
            anchors.insert(anchor, tree.clone());
        }
        match (open.last_mut(), &tree.contents) {
            (Some(open), _) => open.items.push(tree),
            (None, Contents::Scalar(text)) if text == "null" => {} // An empty document.
            (None, Contents::Scalar(_)) => return None,
            (None, _) => {
                n_documents += 1;
                let path = (n_documents > 1).then(|| format!("#{n_documents}"));
                tree.flatten(&path.unwrap_or_default(), &mut values, &mut budget)?;
            }
        }
    }
    Some(values)
}

/// Own keys count before merged ones, and earlier merged ones before later ones.
fn mapping(items: &[Rc<Tree>], is_json: bool, budget: &mut Budget) -> Option<BTreeMap<String, Rc<Tree>>> {
    let mut entries = BTreeMap::new();
    for [key, value] in items.as_chunks::<2>().0 {
        let Contents::Scalar(key) = &key.contents else {
            return None;
        };
        if key != "<<" || is_json {
            budget.pay(key.len())?;
            entries.insert(key.clone(), value.clone());
            continue;
        }
        let merged = match &value.contents {
            Contents::List(several) => several.as_slice(),
            _ => std::slice::from_ref(value),
        };
        for one in merged {
            let Contents::Map(more) = &one.contents else {
                return None;
            };
            budget.pay(0)?;
            for (key, value) in more {
                budget.pay(key.len())?;
                entries.entry(key.clone()).or_insert_with(|| value.clone());
            }
        }
    }
    Some(entries)
}
