//! The values in a text of YAML or JSON. Aliases and `<<` are resolved; scalars stay as they are written.

use std::collections::{BTreeMap, HashMap};
use std::rc::Rc;

use granit_parser::{Event, Parser, ScalarStyle};

use super::tree::{Budget, Contents, Tree, Values, literal_key, string};
use crate::configs::line_search::plain;
use crate::configs::syntax::yaml_input::TightComments;
use crate::configs::syntax::{SyntaxError, json_comments, yaml};

/// A mapping or a list whose end has not come yet. Keys and values of a mapping take turns.
struct Open {
    anchor: usize,
    line: usize,
    is_mapping: bool,
    items: Vec<Rc<Tree>>,
}

/// Checks the syntax in the same pass. `None`: the text is valid, but has no path for each value.
pub(super) fn of_yaml(text: &str) -> Result<Option<Values>, SyntaxError> {
    let mut reader = Some(Reader::new(false));
    yaml::check_and_visit(&plain(text), &mut |event, line| {
        reader.take_if(|reader| reader.take(event, line).is_none());
    })?;
    Ok(reader.and_then(Reader::finish))
}

pub(super) fn of_json(text: &str) -> Option<Values> {
    let mut reader = Reader::new(true);
    for next in Parser::new(TightComments::new(&json_comments::blanked(text))) {
        let (event, span) = next.ok()?;
        reader.take(&event, span.start.line())?;
    }
    reader.finish()
}

/// Collects the values from the events of a text.
struct Reader {
    is_json: bool,
    values: Values,
    budget: Budget,
    n_documents: usize,
    open: Vec<Open>,
    anchors: HashMap<usize, Rc<Tree>>,
    has_ended: bool,
}

impl Reader {
    fn new(is_json: bool) -> Self {
        Reader {
            is_json,
            values: Values::new(),
            budget: Budget::new(),
            n_documents: 0,
            open: Vec::new(),
            anchors: HashMap::new(),
            has_ended: false,
        }
    }

    /// Takes the next event, which begins in this line. `None`: the text has no values.
    fn take(&mut self, event: &Event<'_>, line: usize) -> Option<()> {
        let mut anchor = event.anchor_id().unwrap_or_default();
        self.budget.pay(0)?;
        let tree = match event {
            Event::MappingStart { .. } | Event::SequenceStart { .. } => {
                self.open.push(Open {
                    anchor,
                    line,
                    is_mapping: matches!(event, Event::MappingStart { .. }),
                    items: Vec::new(),
                });
                return Some(());
            }
            Event::MappingEnd { .. } | Event::SequenceEnd { .. } => {
                let closed = self.open.pop()?;
                anchor = closed.anchor;
                let contents = match closed.is_mapping {
                    true => Contents::Map(mapping(&closed.items, self.is_json, &mut self.budget)?),
                    false => Contents::List(closed.items),
                };
                Tree::new(contents, closed.line)?
            }
            Event::Scalar {
                value, style, tag, ..
            } => {
                let is_key = self
                    .open
                    .last()
                    .is_some_and(|open| open.is_mapping && open.items.len() % 2 == 0);
                let text = match (is_key, matches!(style, ScalarStyle::Plain { .. }), tag) {
                    (true, ..) if self.is_json => literal_key(value),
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
                self.anchors.get(anchor_id)?.clone()
            }
            _ => {
                self.has_ended = matches!(event, Event::StreamEnd { .. });
                return Some(());
            }
        };
        if anchor != 0 {
            self.anchors.insert(anchor, tree.clone());
        }
        match (self.open.last_mut(), &tree.contents) {
            (Some(open), _) => open.items.push(tree),
            (None, Contents::Scalar(text)) if text == "null" => {} // An empty document.
            (None, Contents::Scalar(_)) => return None,
            (None, _) => {
                self.n_documents += 1;
                let path = (self.n_documents > 1).then(|| format!("#{}", self.n_documents));
                tree.flatten(&path.unwrap_or_default(), &mut self.values, &mut self.budget)?;
            }
        }
        Some(())
    }

    fn finish(self) -> Option<Values> {
        self.has_ended.then_some(self.values)
    }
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
